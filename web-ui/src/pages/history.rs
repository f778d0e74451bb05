//! The statements of the last hours as charts, with one cursor for all of them.

use std::sync::Arc;

use leptos::{html, prelude::*};

use crate::{
    app::App,
    format,
    parts::{
        feed::Feed,
        panel::{Empty, panel},
    },
    timeline::{self, HEIGHT, Point, SPANS, Span, time_of_day},
};

struct Chart {
    title: &'static str,
    show: fn(f64) -> String,
    lines: &'static [Line],
}

struct Line {
    name: &'static str,
    /// Its colour and dashes, as a class.
    stroke: &'static str,
    value: fn(&Point) -> Option<f64>,
}

static CHARTS: [Chart; 3] = [
    Chart {
        title: "Time of a statement",
        show: format::millis,
        lines: &[
            Line { name: "p50", stroke: "first", value: |point| point.p50_ms },
            Line { name: "p95", stroke: "second", value: |point| point.p95_ms },
            Line { name: "p99", stroke: "third", value: |point| point.p99_ms },
        ],
    },
    Chart {
        title: "Throughput, per second",
        show: format::short,
        lines: &[Line { name: "statements", stroke: "first", value: |point| Some(point.statements) }],
    },
    Chart {
        title: "Failures, per second",
        show: format::short,
        lines: &[
            Line { name: "hidden retries", stroke: "first", value: |point| Some(point.retries) },
            Line { name: "errors", stroke: "third", value: |point| Some(point.errors) },
        ],
    },
];

/// What all charts share.
#[derive(Clone, Copy)]
struct Shared {
    points: Memo<Arc<[Point]>>,
    /// The place that somebody points at.
    chosen: RwSignal<Option<usize>>,
    /// That, or else the newest with statements.
    cursor: Memo<usize>,
}

impl Shared {
    fn at_cursor(self) -> Point {
        self.points.read().get(self.cursor.get()).copied().unwrap_or_default()
    }

    fn moment(self) -> String {
        format!("{} UTC", time_of_day(self.at_cursor().start))
    }
}

pub fn part(app: App) -> AnyView {
    let span = Memo::new(move |_| Span::named(app.route.read().value("span")));
    let feed = Feed::new(app, 10, move || span.get().sql());
    let points: Memo<Arc<[Point]>> =
        Memo::new(move |_| feed.rows.get().map(|rows| timeline::points(span.get(), &rows)).unwrap_or_default().into());
    let chosen = RwSignal::new(None);
    let newest = move || points.read().iter().rposition(|point| point.statements > 0.0).unwrap_or(0);
    let shared = Shared { points, chosen, cursor: Memo::new(move |_| chosen.get().unwrap_or_else(newest)) };
    view! {
        {controls(app, span, shared)}
        {panel("Statements of all gateways", feed, Empty("No statement has ended in this time."), move |_| {
            view! { <div class="charts">{CHARTS.iter().map(|one| chart(one, shared)).collect_view()}</div> }.into_any()
        })}
    }
    .into_any()
}

/// Outside the panel, whose content is drawn anew and would lose the focus. The slider is the cursor for keyboards.
fn controls(app: App, span: Memo<Span>, shared: Shared) -> AnyView {
    let option =
        |one: Span| view! { <option value=one.word prop:selected=move || span.get() == one>{one.title}</option> };
    view! {
        <div class="toolbar">
            <label class="field narrow">
                <span>"The last"</span>
                <select id="span" on:change:target=move |event| {
                    shared.chosen.set(None);
                    app.note("span", event.target().value());
                }>{SPANS.map(option).collect_view()}</select>
            </label>
            <label class="field beside">
                <span>"Moment"</span>
                <input id="moment" type="range" min="0" max=move || span.get().periods - 1
                    aria-valuetext=move || shared.moment()
                    prop:value=move || shared.cursor.get().to_string()
                    on:input:target=move |event| shared.chosen.set(event.target().value().parse().ok())
                />
            </label>
        </div>
    }
    .into_any()
}

fn chart(chart: &'static Chart, shared: Shared) -> AnyView {
    let points = shared.points.get();
    let top = timeline::top(chart.lines.iter().flat_map(|line| points.iter().filter_map(line.value)));
    let line = |line: &Line| view! { <path class=line.stroke d=timeline::path(points.iter().map(line.value), top) /> };
    let lines = chart.lines.iter().map(line).collect_view();
    let (count, plot) = (points.len(), NodeRef::<html::Div>::new());
    let point_at = move |event: web_sys::MouseEvent| {
        if let Some(area) = plot.get_untracked().map(|plot| plot.get_bounding_client_rect()) {
            let share = (f64::from(event.client_x()) - area.left()) / area.width();
            shared.chosen.set(Some(((share * count as f64) as usize).min(count.saturating_sub(1))));
        }
    };
    let times = [0, count / 2, count.saturating_sub(1)].map(|place| points.get(place).map(|at| time_of_day(at.start)));
    let cursor = move || format!("M{}.5 0V{HEIGHT}", shared.cursor.get());
    view! {
        <figure class="chart">
            <figcaption>
                <b>{chart.title}</b>
                <span class="note moment">{move || shared.moment()}</span>
            </figcaption>
            <p class="readings">{chart.lines.iter().map(|line| reading(chart, line, shared)).collect_view()}</p>
            <p class="axis">{(chart.show)(top)}</p>
            <div node_ref=plot on:mousemove=point_at on:mouseleave=move |_| shared.chosen.set(None)>
                <svg class="plot" viewBox=format!("0 0 {count} {HEIGHT}") preserveAspectRatio="none" aria-hidden="true">
                    <path class="grid" d=format!("M0 0H{count}M0 {}H{count}M0 {HEIGHT}H{count}", HEIGHT / 2.0) />
                    <path class="cursor" d=cursor />
                    {lines}
                </svg>
            </div>
            <p class="axis">{times.map(|time| view! { <span>{time}</span> }).collect_view()}</p>
        </figure>
    }
    .into_any()
}

/// An entry of the legend, with the line's value at the cursor.
fn reading(chart: &'static Chart, line: &'static Line, shared: Shared) -> AnyView {
    view! {
        <span>
            <svg class="key" viewBox="0 0 20 8" aria-hidden="true"><path class=line.stroke d="M1 4H19" /></svg>
            {line.name}
            <span class="figure">{move || (line.value)(&shared.at_cursor()).map_or("–".to_owned(), chart.show)}</span>
        </span>
    }
    .into_any()
}
