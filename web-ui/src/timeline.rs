//! The rows of `locus.statement_history` as lines over time: one point for each period, also for those without statements.

use std::fmt::Write;

use crate::rows::Rows;

/// The height of a chart in its own units; its width is the number of points.
pub const HEIGHT: f64 = 100.0;

/// How far the charts look back.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Span {
    /// In the address.
    pub word: &'static str,
    pub title: &'static str,
    period_seconds: u64,
    pub periods: usize,
}

pub const SPANS: [Span; 4] = [
    Span { word: "15m", title: "15 minutes", period_seconds: 10, periods: 90 },
    Span { word: "1h", title: "hour", period_seconds: 10, periods: 360 },
    Span { word: "6h", title: "6 hours", period_seconds: 60, periods: 360 },
    Span { word: "24h", title: "24 hours", period_seconds: 300, periods: 288 },
];

impl Span {
    /// An unknown word means an hour.
    pub fn named(word: &str) -> Span {
        SPANS.into_iter().find(|span| span.word == word).unwrap_or(SPANS[1])
    }

    pub fn sql(self) -> String {
        format!(
            "SELECT extract(epoch FROM period_start) AS start, extract(epoch FROM clock_timestamp()) AS now,
       statements, errors, retries, p50_ms, p95_ms, p99_ms
FROM locus.statement_history
WHERE period_seconds = {} AND period_start > now() - interval '{} seconds'",
            self.period_seconds,
            self.period_seconds * self.periods as u64
        )
    }
}

/// One period. Counts are per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Point {
    /// Seconds since 1970.
    pub start: u64,
    pub statements: f64,
    pub errors: f64,
    pub retries: f64,
    /// `None` without statements.
    pub p50_ms: Option<f64>,
    pub p95_ms: Option<f64>,
    pub p99_ms: Option<f64>,
}

/// Returns the periods of the span up to the server's present, the oldest first.
pub fn points(span: Span, rows: &Rows) -> Vec<Point> {
    let now = rows.iter().filter_map(|row| row.number("now")).fold(0.0, f64::max);
    let period = span.period_seconds;
    let first = (now as u64 / period + 1).saturating_sub(span.periods as u64) * period;
    let empty = |place| Point { start: first + place * period, ..Point::default() };
    let mut points: Vec<Point> = (0..span.periods as u64).map(empty).collect();
    for row in rows.iter() {
        let start = row.number("start").unwrap_or(0.0);
        let place = (start as u64).checked_sub(first).map(|offset| (offset / period) as usize);
        let Some(point) = place.and_then(|place| points.get_mut(place)) else { continue };
        // The newest period is not over.
        let seconds = (now - start).clamp(1.0, period as f64);
        let [statements, errors, retries] =
            ["statements", "errors", "retries"].map(|name| row.number(name).unwrap_or(0.0) / seconds);
        let [p50_ms, p95_ms, p99_ms] = ["p50_ms", "p95_ms", "p99_ms"].map(|name| row.number(name));
        *point = Point { start: point.start, statements, errors, retries, p50_ms, p95_ms, p99_ms };
    }
    points
}

/// Returns the top of an axis: 1, 2 or 5 times a power of ten, from 1 on.
pub fn top(values: impl Iterator<Item = f64>) -> f64 {
    let most = values.fold(1.0, f64::max);
    let power = 10f64.powf(most.log10().floor());
    [1.0, 2.0, 5.0].into_iter().map(|step| step * power).find(|top| *top >= most).unwrap_or(10.0 * power)
}

/// Returns an SVG path through the values, with gaps where there are none. A value between two gaps is a dot.
pub fn path(values: impl Iterator<Item = Option<f64>>, top: f64) -> String {
    let (mut path, mut goes_on) = (String::new(), false);
    for (place, value) in values.enumerate() {
        if let Some(value) = value {
            let (verb, dot) = if goes_on { ('L', "") } else { ('M', "h0") };
            let _strings_do_not_fail = write!(path, "{verb}{place}.5 {:.1}{dot}", HEIGHT * (1.0 - value / top));
        }
        goes_on = value.is_some();
    }
    path
}

/// `14:03:50`, in UTC.
pub fn time_of_day(seconds: u64) -> String {
    format!("{:02}:{:02}:{:02}", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quiet_periods_have_a_rate_but_no_percentile() {
        let row = |start: &str| [start, "4004", "20", "1.5"].map(|value| Some(value.to_owned())).to_vec();
        let columns = ["start", "now", "statements", "p50_ms"].map(str::to_owned).to_vec();
        let rows = Rows { columns, rows: ["3100", "3980", "4000", "4010"].map(row).to_vec(), truncated: false };
        let points = points(Span::named("15m"), &rows);
        let seen: Vec<_> = points.iter().map(|point| (point.start, point.statements, point.p50_ms)).collect();
        assert_eq!(seen[0], (3110, 0.0, None));
        assert_eq!(seen[87..], [(3980, 2.0, Some(1.5)), (3990, 0.0, None), (4000, 5.0, Some(1.5))]);
    }

    #[test]
    fn axes_and_lines() {
        assert_eq!([0.0, 1.1, 50.0, 501.0].map(|most| top([most].into_iter())), [1.0, 2.0, 50.0, 1000.0]);
        let values = [Some(0.0), Some(2.0), None, Some(1.0)];
        assert_eq!(path(values.into_iter(), 2.0), "M0.5 100.0h0L1.5 0.0M3.5 50.0h0");
        assert_eq!(time_of_day(86_400 + 3723), "01:02:03");
    }
}
