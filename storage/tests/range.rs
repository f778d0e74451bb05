//! Golden scripts of a small cluster (`scripts/range`): three stores with one-millisecond networks and disks.
//!
//! - `nodes 1 [VERSIONS]`: begins anew with so many, which speak these; `closing`: begins anew, and leaders close timestamps; `run MS`: lets time pass
//! - `append KEY ITEM`, `get KEY`, `await KEY`, `fill KEY BYTES`, `stamp`, `fence open|close ID`, `split KEY`, `transfer rN nN`, `lookup KEY`:
//!   sends a request to the node of the prefix (`n1: get a`) and prints its answer; without an answer after `within=MS`
//!   (default 100) prints `…`, and the answer comes with a later command
//! - `past KEY N`: reads at the N-th timestamp that was printed, anywhere; `note KEY ITEM`, `notes KEY`: what only the leader's
//!   memory holds
//! - `copy nN`, `old nN`, `shorten nN`: copies a disk; puts the copy in its place; takes the log back to where it was then
//! - `crash nN`, `start nN`, `wipe nN`, `pause nN MS`, `isolate nN`, `cut nA nB`, `heal`: faults; `stopping nN`: announces a stop
//! - `join nN`, `drain nN`, `decommission nN`, `recommission nN`: changes of the members, which start a node that has joined;
//!   `replicas`: the members, and who holds and leads each range
//! - `zone nN NAME`: where a node stands from its next start on; `until voting nN`: lets time pass until a leader counts its vote;
//!   `moves MS`: lets time pass, and prints each configuration that a leader has meanwhile
//! - `unsplit KEY`: a request; `until frozen`: lets time pass until a range is; `load key|sequence|spread MS`: 80 writes a second
//! - `ranges`: what their leaders say of them; `compare`: whether all copies are equal, and no node has other keys
//! - `check rN`: a request; `checks`: the last check of each range, and the ERROR lines since; `corrupt nN KEY`: a fault;
//!   `stored KEY`: what each node's engine holds
//! - `install nN VERSION`: restarts a node with a binary that speaks up to that version; `hold`, `unhold`: requests about the version
//!   of the cluster; `versions`: what each node knows of it, and who was refused
//! - `status`: ranges, who leads them, and what each replica has applied

use std::{collections::BTreeMap, error::Error, fmt::Write, path::Path, time::Duration};

use base::{NodeId, RangeId, Span, Timestamp};
use bytes::Bytes;
use goldenscript::{Command, Context, Runner};
use storage::{
    Descriptor, FenceOp, MemberChange, Members, Version, Versions,
    check::CheckReport,
    message::{ClientId, RequestBody, ResponseBody},
    range::Learner,
    store::audit,
};
use test_each_file::test_each_path;

use crate::world::{
    Node, World,
    toy::{self, Toy, decode_list},
};

test_each_path! { in "./storage/tests/scripts/range" as scripts => run }

fn run(path: &Path) {
    goldenscript::run(&mut Script::new(3, None, None), path).expect("golden script");
}

struct Script {
    world: World,
    next_request: u64,
    /// What the client believes, healed by `RangeChanged`.
    ranges: BTreeMap<Bytes, Descriptor>,
    /// Timestamps depend on nothing that a reader of the script could check; their order is.
    stamps: Vec<u64>,
}

impl Script {
    /// Without `close_after` nothing happens while nobody asks for anything.
    fn new(nodes: u64, versions: Option<Versions>, close_after: Option<Duration>) -> Script {
        let mut world = World::new(1, nodes, |options| {
            options.versions = versions.unwrap_or(options.versions);
            options.close_after = close_after;
            options.spread_leaders = false;
            options.log_bytes_max = 4 << 10;
            options.split_bytes = 64 << 10;
            options.split_load = Some(50);
            options.merge_after = Some(Duration::from_secs(30));
            options.snapshot_chunk_bytes = 256;
            options.snapshot_buffer_bytes = 512;
        });
        world.alarms = Some(Vec::new());
        Script { world, next_request: 0, ranges: BTreeMap::new(), stamps: Vec::new() }
    }

    fn range_of(&self, key: &[u8]) -> (RangeId, u64) {
        let known = self.ranges.values().find(|descriptor| descriptor.span.contains(key));
        known.map_or((RangeId(2), 1), |descriptor| (descriptor.id, descriptor.epoch))
    }

    fn evaluate(&self, toy: Toy) -> RequestBody {
        let (range, epoch) = self.range_of(toy.key());
        RequestBody::Evaluate { range, epoch, command: toy.encode() }
    }

    /// The request that a command stands for; `None` when it is not one.
    fn request(&self, name: &str, args: &[String]) -> Result<Option<RequestBody>, Box<dyn Error>> {
        let key = || args.first().map(|key| Bytes::from(key.clone())).ok_or("which key?");
        let number =
            |index: usize| args.get(index).ok_or("a number is missing")?.parse::<u64>().map_err(|e| e.to_string());
        Ok(Some(match name {
            "append" => self.evaluate(Toy::Append { key: key()?, item: number(1)? }),
            "get" => self.evaluate(Toy::Get { key: key()? }),
            "await" => self.evaluate(Toy::Await { key: key()? }),
            "fill" => self.evaluate(Toy::Fill { key: key()?, bytes: number(1)? as u32 }),
            "note" => self.evaluate(Toy::Note { key: key()?, item: number(1)? }),
            "notes" => self.evaluate(Toy::Notes { key: key()? }),
            "past" => {
                let at = *self.stamps.get(number(1)? as usize - 1).ok_or("no such timestamp")?;
                let toy = Toy::Past { key: key()?, at: Timestamp(at) };
                let (range, epoch) = self.range_of(toy.key());
                RequestBody::ReadClosed { range, epoch, command: toy.encode() }
            }
            "stamp" => RequestBody::Stamp { count: 1 },
            "fence" => {
                let id = u128::from(number(1)?);
                let op =
                    if args.first().is_some_and(|op| op == "open") { FenceOp::Open(id) } else { FenceOp::Close(id) };
                RequestBody::Fence { op }
            }
            "split" => RequestBody::Split { range: self.range_of(&key()?).0, key: key()? },
            "unsplit" => {
                let (range, epoch) = self.range_of(&key()?);
                RequestBody::Unsplit { range, epoch, span: Span::point(key()?) }
            }
            "transfer" => {
                let range = RangeId(args.first().ok_or("which range?")?.trim_start_matches('r').parse()?);
                RequestBody::TransferLeader { range, to: NodeId(node(args.get(1))?) }
            }
            "join" | "drain" | "decommission" | "recommission" => {
                let node = NodeId(node(args.first())?);
                let change = match name {
                    "join" => {
                        MemberChange::Join { node, address: args.get(1).cloned().unwrap_or(node.to_string()), nonce: 0 }
                    }
                    "drain" => MemberChange::Drain(node),
                    "decommission" => MemberChange::Decommission(node),
                    _ => MemberChange::Recommission(node),
                };
                RequestBody::Members { change: Some(change) }
            }
            "check" => RequestBody::Check {
                range: RangeId(args.first().ok_or("which range?")?.trim_start_matches('r').parse()?),
            },
            "hold" | "unhold" => RequestBody::Members { change: Some(MemberChange::HoldVersion(name == "hold")) },
            "lookup" => RequestBody::Lookup { key: key()?, limit: 10 },
            _ => return Ok(None),
        }))
    }

    fn fault(&mut self, name: &str, args: &[String]) -> Result<(), Box<dyn Error>> {
        match name {
            "nodes" => {
                let versions = args.get(1).map(|versions| versions.parse()).transpose()?;
                *self = Script::new(args.first().ok_or("how many?")?.parse()?, versions, None);
            }
            "zone" => {
                let locality = format!("zone={}", args.get(1).ok_or("which zone?")?).parse()?;
                self.world.localities.insert(node(args.first())?, locality);
            }
            "closing" => *self = Script::new(3, None, Some(Duration::from_secs(3))),
            "run" => self.world.run(Duration::from_millis(args.first().ok_or("how long?")?.parse()?)),
            "crash" => self.world.crash(node(args.first())?),
            "stopping" => self.world.announce_stop(node(args.first())?),
            "start" => self.world.start(node(args.first())?),
            "install" => {
                self.world.install(node(args.first())?, Version(args.get(1).ok_or("which version?")?.parse()?))
            }
            "wipe" => self.world.wipe(node(args.first())?),
            "copy" => self.world.copy(node(args.first())?),
            "old" => self.world.put_back(node(args.first())?),
            "shorten" => self.world.shorten_log(node(args.first())?),
            "pause" => self.world.pause(node(args.first())?, args.get(1).ok_or("how long?")?.parse()?),
            "isolate" => self.world.isolate(node(args.first())?),
            "cut" => {
                let (a, b) = (node(args.first())?, node(args.get(1))?);
                self.world.cut.extend([(a, b), (b, a)]);
            }
            "corrupt" => self.world.corrupt(node(args.first())?, args.get(1).ok_or("which key?")?.as_bytes()),
            "heal" => self.world.heal(),
            "load" => self.load(args.first().ok_or("which?")?, args.get(1).ok_or("how long?")?.parse()?),
            "until" if args.first().is_some_and(|what| what == "voting") => {
                let voter = NodeId(node(args.get(1))?);
                let votes = |world: &World| led(world).iter().any(|(_, range)| range.is_voter(voter));
                self.world.run_until(Duration::from_secs(60), votes).then_some(()).ok_or("it does not vote")?;
            }
            "until" => {
                let is_frozen = |world: &World| {
                    world.holders().values().flat_map(|holder| &holder.replicas).any(|replica| replica.is_frozen)
                };
                self.world.run_until(Duration::from_secs(10), is_frozen).then_some(()).ok_or("nothing has frozen")?;
            }
            name => return Err(format!("unknown command {name}").into()),
        }
        Ok(())
    }

    fn load(&mut self, pattern: &str, millis: u64) {
        for round in 0..millis * 80 / 1000 {
            let key = Bytes::from(match pattern {
                "key" => "k50".to_owned(),
                "sequence" => format!("s{round:04}"),
                _ => format!("k{:02}", self.world.rng.below(100)),
            });
            let holders = self.world.holders();
            let leader = holders.iter().find_map(|(node, holder)| {
                let mut led = holder.replicas.iter().filter(|replica| replica.is_leader);
                led.find_map(|replica| replica.descriptor.clone().filter(|range| range.span.contains(&key)))
                    .zip(Some(*node))
            });
            if let Some((range, node)) = leader {
                let command = Toy::Fill { key, bytes: 1 }.encode();
                let body = RequestBody::Evaluate { range: range.id, epoch: range.epoch, command };
                self.world.request(node.0, ClientId(0), 0, 1000, body);
            }
            self.world.run(Duration::from_micros(12_500));
        }
        self.world.run(Duration::from_millis(50));
        self.world.replies.clear();
    }

    fn ranges(&mut self) -> String {
        for node in 1..=self.world.nodes.len() as u64 {
            self.world.request(node, ClientId(0), 0, 1000, RequestBody::LocalRanges);
        }
        self.world.run(Duration::from_millis(2));
        let mut rows = BTreeMap::new();
        for (.., body) in self.world.replies.extract_if(.., |reply| reply.1 == ClientId(0)) {
            let ResponseBody::Ranges(ranges) = body else { continue };
            for range in ranges {
                let border = if range.is_pinned { "pinned" } else { "loose" };
                let hot = range.hot.map(|hot| format!(", hot: {hot:?}")).unwrap_or_default();
                let row = format!("{}, {border}{hot}\n", show_descriptor(&range.descriptor));
                rows.insert(range.descriptor.span.start, row);
            }
        }
        rows.into_values().collect()
    }

    fn answers(&mut self, awaited: u64) -> String {
        let mut out = String::new();
        for (node, client, id, body) in std::mem::take(&mut self.world.replies) {
            let text = self.show(body);
            // A late answer names its node and its request.
            let late = if id == awaited { String::new() } else { format!("n{node}, request {}: ", client.0) };
            let _ = writeln!(out, "{late}{text}");
        }
        out
    }

    fn show(&mut self, body: ResponseBody) -> String {
        match body {
            ResponseBody::Evaluated { reply, replicated } => {
                let list = if reply.is_empty() { String::from("ok") } else { format!("{:?}", decode_list(&reply)) };
                format!("{list}{}", if replicated { " (replicated)" } else { "" })
            }
            ResponseBody::Stamp(stamp) => {
                let order =
                    if self.stamps.iter().all(|earlier| *earlier < stamp.timestamp.0) { "newer" } else { "NOT NEWER" };
                self.stamps.push(stamp.timestamp.0);
                format!("{order} timestamp, fence {}", if stamp.fence_open { "open" } else { "closed" })
            }
            ResponseBody::RangeChanged(descriptors) => {
                for descriptor in &descriptors {
                    let span = descriptor.span.clone();
                    self.ranges.retain(|_, known| !known.span.overlaps(&span));
                    self.ranges.insert(span.start.clone(), descriptor.clone());
                }
                format!("range changed: {}", list(descriptors.iter().map(show_descriptor)))
            }
            ResponseBody::Descriptors(found) => list(found.iter().map(|(descriptor, leader)| {
                let leader = leader.map_or("nobody".into(), |leader| leader.to_string());
                format!("{} led by {leader}", show_descriptor(descriptor))
            })),
            ResponseBody::NotLeader { hint, maybe_applied } => {
                let hint = hint.map_or("nobody known".into(), |hint| hint.to_string());
                format!("not the leader, try {hint}{}", if maybe_applied { "; maybe applied" } else { "" })
            }
            ResponseBody::Timeout { maybe_applied } => {
                format!("timeout{}", if maybe_applied { "; maybe applied" } else { "" })
            }
            ResponseBody::Members(members) => {
                self.world.welcome(&members);
                show_members(&members)
            }
            ResponseBody::Checks(reports) => list(reports.iter().map(show_check)),
            other => format!("{other:?}"),
        }
    }

    fn checks(&mut self) -> String {
        let client = ClientId(u64::MAX);
        for node in 1..=self.world.nodes.len() as u64 {
            self.world.request(node, client, 0, 100, RequestBody::Checks { range: None });
        }
        self.world.run(Duration::from_millis(2));
        let mut reports = Vec::new();
        for (.., body) in self.world.replies.extract_if(.., |reply| reply.1 == client) {
            let ResponseBody::Checks(of_node) = body else { panic!("{body:?}") };
            reports.extend(of_node);
        }
        reports.sort_by_key(|report| report.id);
        let latest: BTreeMap<RangeId, String> = reports.iter().map(|it| (it.id.range, show_check(it))).collect();
        let alarms = self.world.alarms.replace(Vec::new()).into_iter().flatten().map(|alarm| format!("ERROR {alarm}"));
        alarms.chain(latest.into_values()).map(|line| line + "\n").collect()
    }

    fn stored(&self, key: &str) -> String {
        let stored =
            |(id, node): (&u64, &Node)| format!("n{id} {:?}", toy::read(&*node.engine, key.as_bytes()).unwrap());
        list(self.world.nodes.iter().map(stored))
    }

    fn replicas(&self) -> String {
        let mut rows: BTreeMap<RangeId, Vec<String>> = BTreeMap::new();
        for (id, node) in &self.world.nodes {
            for replica in node.store.iter().flat_map(|store| store.status()) {
                let role = if replica.is_leader { " (leads)" } else { "" };
                rows.entry(replica.range).or_default().push(format!("n{id}{role}"));
            }
        }
        let rows = rows.into_iter().map(|(range, nodes)| format!("{range}: {}\n", nodes.join(", ")));
        format!("{}\n{}", show_members(&self.world.members), rows.collect::<String>())
    }

    fn moves(&mut self, millis: u64) -> String {
        let mut lines: Vec<String> = Vec::new();
        self.world.run_until(Duration::from_millis(millis), |world| {
            for line in led(world).iter().map(|(leader, range)| show_configuration(*leader, range)) {
                if !lines.contains(&line) {
                    lines.push(line);
                }
            }
            false
        });
        // By range, and for each in the order of time.
        lines.sort_by_key(|line| line.split(' ').next().map(str::to_owned));
        lines.join("\n")
    }

    fn versions(&mut self) -> String {
        let mut lines = std::mem::take(&mut self.world.outdated);
        for (id, node) in &self.world.nodes {
            let Some(cluster) = node.store.as_ref().map(|store| store.members().cluster_version) else { continue };
            let (binary, held) = (node.versions, if cluster.is_held { ", held" } else { "" });
            lines
                .push(format!("n{id} speaks {binary}: active {}, required {}{held}", cluster.active, cluster.required));
        }
        lines.join("\n")
    }

    fn status(&self) -> String {
        let mut rows: BTreeMap<RangeId, BTreeMap<u64, String>> = BTreeMap::new();
        let mut spans: BTreeMap<RangeId, (u64, Span)> = BTreeMap::new();
        for node in self.world.nodes.keys() {
            for replica in self.world.store(*node).map(|store| store.status()).unwrap_or_default() {
                if let Some(descriptor) = &replica.descriptor {
                    let newest = spans.entry(replica.range).or_default();
                    if descriptor.epoch > newest.0 {
                        *newest = (descriptor.epoch, descriptor.span.clone());
                    }
                }
                let role = if replica.is_leader { "leads, " } else { "" };
                let asleep = if replica.is_asleep { "asleep, " } else { "" };
                let what = match replica.descriptor {
                    Some(_) => format!(
                        "{asleep}{role}term {}, applied {}, log {}..{}",
                        replica.term, replica.applied, replica.log_first, replica.log_last
                    ),
                    None => format!("uninitialised, term {}", replica.term),
                };
                rows.entry(replica.range).or_default().insert(*node, what);
            }
        }
        let mut out = String::new();
        for (range, replicas) in rows {
            let (epoch, span) = spans.get(&range).cloned().unwrap_or_default();
            let _ = writeln!(out, "{range} epoch {epoch} {span:?}");
            for (node, what) in replicas {
                let _ = writeln!(out, "  n{node}: {what}");
            }
        }
        out
    }
}

impl Runner for Script {
    type Command = Command;

    fn run(&mut self, command: &Command, context: &Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let within: u64 = args.take_key("within").map(str::parse).transpose()?.unwrap_or(100);
        let timeout: u32 = args.take_key("timeout").map(str::parse).transpose()?.unwrap_or(5000);
        let mut words = Vec::new();
        while let Some(word) = args.next_pos() {
            words.push(word.to_owned());
        }
        args.reject_next()?;
        match command.name.as_str() {
            "status" => return Ok(self.status()),
            "versions" => return Ok(self.versions()),
            "replicas" => return Ok(self.replicas()),
            "moves" => return Ok(self.moves(words.first().ok_or("how long?")?.parse()?)),
            "ranges" => return Ok(self.ranges()),
            "compare" => return Ok(audit::divergence(&self.world.holders())?.unwrap_or("all copies are equal".into())),
            "checks" => return Ok(self.checks()),
            "stored" => return Ok(self.stored(words.first().ok_or("which key?")?)),
            _ => {}
        }
        let Some(body) = self.request(&command.name, &words)? else {
            self.fault(&command.name, &words)?;
            return Ok(self.answers(0));
        };
        let to = node(context.prefix.as_ref())?;
        self.next_request += 1;
        let id = self.next_request;
        self.world.request(to, ClientId(id), id, timeout, body);
        let answered = self.world.run_until(Duration::from_millis(within), |world| {
            world.replies.iter().any(|(_, _, reply, _)| *reply == id)
        });
        let mut out = self.answers(id);
        if !answered {
            let _ = writeln!(out, "…");
        }
        Ok(out)
    }

    fn end_script(&mut self) -> Result<(), Box<dyn Error>> {
        match self.world.fatal.first() {
            Some(reason) => Err(reason.clone().into()),
            None => Ok(()),
        }
    }
}

fn node(name: Option<&String>) -> Result<u64, Box<dyn Error>> {
    Ok(name.ok_or("which node?")?.trim_start_matches('n').parse()?)
}

fn show_descriptor(descriptor: &Descriptor) -> String {
    format!("{} epoch {} {:?}", descriptor.id, descriptor.epoch, descriptor.span)
}

/// The leaders, with their descriptors.
fn led(world: &World) -> Vec<(NodeId, Descriptor)> {
    let of_node = |(node, holder): (NodeId, audit::Holder<'_>)| {
        let led = holder.replicas.into_iter().filter(|replica| replica.is_leader);
        led.filter_map(move |replica| Some((node, replica.descriptor?)))
    };
    world.holders().into_iter().flat_map(of_node).collect()
}

fn show_configuration(leader: NodeId, range: &Descriptor) -> String {
    let electorates = range.electorates().map(|voters| format!("[{}]", list(voters.iter().map(NodeId::to_string))));
    let learner = match range.learner {
        Some(Learner::Joining(node)) => format!(", {node} joins"),
        Some(Learner::Leaving(node)) => format!(", {node} leaves"),
        Some(Learner::Replacing(swap)) => format!(", {} joins for {}", swap.incoming, swap.outgoing),
        Some(Learner::Joint(_)) | None => String::new(),
    };
    let voters = electorates.collect::<Vec<_>>().join(" jointly with ");
    format!("{} epoch {}, led by {leader}: {voters}{learner}", range.id, range.epoch)
}

fn show_check(report: &CheckReport) -> String {
    format!("{} at index {} {}: {}", report.id.range, report.id.index, report.outcome.name(), report.detail())
        .trim_end_matches(": ")
        .to_owned()
}

fn show_members(members: &Members) -> String {
    list(members.nodes.iter().map(|(node, member)| format!("{node} {}", member.state.name())))
}

fn list(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}
