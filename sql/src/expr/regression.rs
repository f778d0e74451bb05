//! Statistics of two variables: `corr`, `covar_*` and `regr_*`. Sums are updated and merged as in `spread`.

use serde::{Deserialize, Serialize};

use crate::types::Value;

/// The position of a name travels as the kind of the aggregate.
pub(super) const NAMES: [&str; 12] = [
    "regr_count",
    "regr_sxx",
    "regr_syy",
    "regr_sxy",
    "regr_avgx",
    "regr_avgy",
    "regr_r2",
    "regr_slope",
    "regr_intercept",
    "covar_pop",
    "covar_samp",
    "corr",
];

/// The sums of both variables, and of the products of their differences from the means.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Sums {
    count: f64,
    x: f64,
    y: f64,
    xx: f64,
    yy: f64,
    xy: f64,
}

impl Sums {
    pub fn add(&mut self, x: f64, y: f64) {
        (self.count, self.x, self.y) = (self.count + 1.0, self.x + x, self.y + y);
        self.add_products(
            x * self.count - self.x,
            y * self.count - self.y,
            1.0 / (self.count * (self.count - 1.0)).max(1.0),
        );
    }

    pub fn merge(&mut self, other: Sums) {
        let Sums { count, x, y, xx, yy, xy } = *self;
        *self = Sums {
            count: count + other.count,
            x: x + other.x,
            y: y + other.y,
            xx: xx + other.xx,
            yy: yy + other.yy,
            xy: xy + other.xy,
        };
        if count > 0.0 && other.count > 0.0 {
            self.add_products(
                x / count - other.x / other.count,
                y / count - other.y / other.count,
                count * other.count / self.count,
            );
        }
    }

    fn add_products(&mut self, x: f64, y: f64, weight: f64) {
        self.xx += x * x * weight;
        self.yy += y * y * weight;
        self.xy += x * y * weight;
    }

    pub fn finish(self, name: &str) -> Value {
        let Sums { count, x, y, xx, yy, xy } = self;
        Value::Float8(match name {
            "regr_count" => return Value::Int8(count as i64),
            _ if count == 0.0 => return Value::Null,
            "regr_sxx" => xx,
            "regr_syy" => yy,
            "regr_sxy" => xy,
            "regr_avgx" => x / count,
            "regr_avgy" => y / count,
            "covar_pop" => xy / count,
            "covar_samp" if count > 1.0 => xy / (count - 1.0),
            _ if xx == 0.0 => return Value::Null,
            "regr_slope" => xy / xx,
            "regr_intercept" => (y - x * xy / xx) / count,
            "regr_r2" if yy == 0.0 => 1.0,
            "regr_r2" => xy * xy / (xx * yy),
            "corr" if yy != 0.0 => xy / (xx * yy).sqrt(),
            _ => return Value::Null,
        })
    }
}
