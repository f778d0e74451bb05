//! What the cluster is busy with beside statements, and the orders for it: members, moves, jobs, backups, checks. Whether somebody
//! may give an order is for the server to say.

use leptos::prelude::*;

use crate::{
    app::App,
    parts::{
        dialog::Action,
        feed::Feed,
        icon::status,
        link::link_to,
        panel::{Empty, panel},
        table::{Column, Show, column, table},
    },
    route::{Page, Route},
    rows::Row,
    statement::{quote_name, quote_text},
};

const MEMBERS: &str = "SELECT * FROM locus.members ORDER BY node_id";

const MEMBER_COLUMNS: [Column; 7] = [
    column("node_id", "Node", Show::Text),
    column("state", "State", Show::With(member_state)),
    column("actions", "Actions", Show::With(member_actions)),
    column("replicas", "Replicas", Show::Count),
    column("leaders", "Leaders", Show::Count),
    column("address", "Address", Show::Text),
    column("locality", "Locality", Show::Text),
];

const MOVES: &str = "SELECT * FROM locus.moves ORDER BY range_id";

const MOVE_COLUMNS: [Column; 7] = [
    column("range_id", "Range", Show::Text),
    column("table_name", "Table", Show::Text),
    column("direction", "Replica", Show::Text),
    column("node_id", "Node", Show::Text),
    column("leader", "Leader", Show::Text),
    column("size_bytes", "Size", Show::Bytes),
    column("entries_behind", "Entries behind", Show::Count),
];

const JOBS: &str = "SELECT * FROM locus.jobs ORDER BY started_at";

const JOB_COLUMNS: [Column; 9] = [
    column("kind", "Job", Show::Text),
    column("actions", "Actions", Show::With(job_actions)),
    column("schema_name", "Schema", Show::Text),
    column("table_name", "Table", Show::Text),
    column("name", "Name", Show::Text),
    column("rows_done", "Rows done", Show::Count),
    column("bytes_done", "Bytes done", Show::Bytes),
    column("bytes_total", "Of", Show::Bytes),
    column("started_at", "Since", Show::Text),
];

const BACKUPS: &str = "SELECT *, 1000 * lag_seconds AS lag_ms FROM locus.backups ORDER BY location";

const BACKUP_COLUMNS: [Column; 9] = [
    column("database", "Database", Show::Text),
    column("state", "State", Show::Text),
    column("actions", "Actions", Show::With(backup_actions)),
    column("location", "Location", Show::Text),
    column("lag_ms", "Behind", Show::Millis),
    column("size_bytes", "Size", Show::Bytes),
    column("restorable_from", "Restorable from", Show::Text),
    column("restorable_until", "Until", Show::Text),
    column("error", "Error", Show::Text),
];

/// What went wrong first, then what was not compared for longest.
const CHECKS: &str =
    "SELECT * FROM (SELECT range_id, table_name FROM locus.ranges) r LEFT JOIN locus.checks c USING (range_id)
ORDER BY coalesce(outcome = 'equal', true), started_at NULLS FIRST, range_id LIMIT 50";

const CHECK_COLUMNS: [Column; 9] = [
    column("range_id", "Range", Show::Text),
    column("outcome", "Copies", Show::With(check_outcome)),
    column("actions", "Actions", Show::With(check_actions)),
    column("table_name", "Table", Show::Text),
    column("started_at", "At", Show::Text),
    column("duration_ms", "Took", Show::Millis),
    column("differing", "Differ", Show::Text),
    column("unreadable", "Unreadable", Show::Text),
    column("silent", "Silent", Show::Text),
];

pub fn page(app: App) -> AnyView {
    let listed = |title: &'static str, (sql, every): (&'static str, u32), columns: &'static [Column], empty| {
        let feed = Feed::new(app, every, move || sql.to_owned());
        panel(title, feed, Empty(empty), move |rows| table(app, title, columns, &rows))
    };
    view! {
        {listed("Members", (MEMBERS, 2), &MEMBER_COLUMNS, "The cluster has no members.")}
        {listed("Moves", (MOVES, 2), &MOVE_COLUMNS, "No replica is moving.")}
        {listed("Jobs", (JOBS, 2), &JOB_COLUMNS, "No index or constraint is being built, and no backup or restore runs here.")}
        {listed("Continuous backups", (BACKUPS, 10), &BACKUP_COLUMNS, "No database is backed up continuously.")}
        {backup_form(app)}
        {listed("Checks, the 50 most urgent", (CHECKS, 10), &CHECK_COLUMNS, "There are no ranges.")}
    }
    .into_any()
}

fn button(app: App, label: &'static str, action: Action) -> AnyView {
    view! { <button class="quiet" on:click=move |_| action.clone().ask(app)>{label}</button> }.into_any()
}

fn member_state(_: App, row: Row<'_>) -> AnyView {
    match (row.text("state").as_str(), row.flag("is_live")) {
        (state @ "decommissioned", _) => status("info", state),
        (state, Some(false)) => status("bad", format!("{state}, down")),
        (state @ "active", _) => status("good", state),
        (state, _) => status("wait", state),
    }
}

fn member_actions(app: App, row: Row<'_>) -> AnyView {
    let node = row.text("node_id");
    let order = |title, text: &str, word: &str| {
        Action::new(title, format!("Node {node} {text}"), format!("ALTER NODE {node} {word}"))
    };
    let drain = || {
        let text = "hands over what it leads and takes no new replicas, so that it can be stopped for a while.";
        button(app, "Drain…", order("Drain a node", text, "DRAIN"))
    };
    let recommission = || {
        let text = "leads ranges and takes replicas again.";
        button(app, "Recommission…", order("Recommission a node", text, "RECOMMISSION"))
    };
    let decommission = || {
        let text = "gives all its replicas to others, then stops and leaves for ever: its id and its data are never used again.";
        button(app, "Decommission…", order("Decommission a node", text, "DECOMMISSION").naming(&format!("node {node}")))
    };
    match row.get("state") {
        Some("active") => vec![drain(), decommission()],
        Some("draining") => vec![recommission(), decommission()],
        Some("decommissioning") => vec![recommission()],
        _ => Vec::new(),
    }
    .into_any()
}

fn job_actions(app: App, row: Row<'_>) -> AnyView {
    match (row.get("job_id"), row.get("kind")) {
        (Some(id), _) => {
            let name = row.text("name");
            let text =
                format!("Gives up {name}: what was built so far is dropped, and the statement that began it fails.");
            button(app, "Cancel…", Action::new("Cancel a job", text, format!("CANCEL JOB {id}")).naming(&name))
        }
        // These are statements, and end with them.
        (None, Some(kind @ ("backup" | "restore"))) => link_to(
            app,
            Route::to(Page::Sessions).with("q", format!("{kind} <hidden>")),
            "quiet",
            "Cancel its statement",
        ),
        _ => ().into_any(),
    }
}

fn backup_actions(app: App, row: Row<'_>) -> AnyView {
    let (database, sql) = (row.text("database"), format!("BACKUP STOP {}", quote_text(&row.text("location"))));
    if matches!(row.get("state"), Some("ended" | "failed")) {
        let text = "Takes it off this list. The location stays as it is.";
        return button(app, "Remove…", Action::new("Remove a continuous backup", text, sql).long());
    }
    let text = format!("What is written to {database} from now on can no longer be restored from there.");
    button(app, "Stop…", Action::new("Stop a continuous backup", text, sql).naming(&database).long())
}

fn check_outcome(_: App, row: Row<'_>) -> AnyView {
    match row.get("outcome") {
        None => status("info", "not compared yet"),
        Some(word @ "equal") => status("good", word),
        Some(word @ "running") => status("wait", word),
        Some(word @ "incomplete") => status("warn", word),
        Some(word) => status("bad", word),
    }
}

fn check_actions(app: App, row: Row<'_>) -> AnyView {
    let range = row.text("range_id");
    let text = format!("Has each copy of range {range} read in full, and compares them.");
    button(app, "Check…", Action::new("Check a range", text, format!("ALTER RANGE {range} CHECK")).long())
}

fn backup_form(app: App) -> AnyView {
    let (location, options) = (RwSignal::new(String::new()), RwSignal::new(String::new()));
    let start = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        let (database, place) = (app.credentials.read_untracked().database.clone(), location.get_untracked());
        let sql = format!(
            "BACKUP DATABASE {} TO {}{}",
            quote_name(&database),
            quote_text(place.trim()),
            options.get_untracked()
        );
        let text = format!(
            "Writes all data of {database} there, not encrypted. A passphrase and keys for S3 are given in the editor."
        );
        Action::new("Start a backup", text, sql).long().ask(app);
    };
    view! {
        <form class="panel" aria-label="Start a backup" on:submit=start>
            <header class="panel-head"><h2>"Start a backup of this database"</h2></header>
            <div class="toolbar inside">
                <label class="filter">
                    <span class="hidden">"Location"</span>
                    <input id="backup-location" required placeholder="file:///DIRECTORY or s3://BUCKET/PREFIX" spellcheck="false"
                        on:input:target=move |event| location.set(event.target().value()) />
                </label>
                <select aria-label="Kind of backup" on:change:target=move |event| options.set(event.target().value())>
                    <option value="">"full"</option>
                    <option value=" WITH (incremental)">"incremental"</option>
                    <option value=" WITH (continuous)">"continuous"</option>
                </select>
                <button id="start-backup" type="submit">"Start…"</button>
            </div>
        </form>
    }
    .into_any()
}
