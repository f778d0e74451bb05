//! Interactive transactions: clients think between statements, write what they have computed from earlier answers, ask again what
//! they have asked before, and remember what volatile functions gave them. Whatever the server does behind their back, an answer
//! once given does not change: lists are judged as those of `list-append`, where a write on top of a wrong answer loses somebody's
//! append; numbers and times are compared with what is there in the end.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use base::{BoxFuture, Rng};
use parking_lot::Mutex;

use super::{
    Answer, Client, Isolation, Parameters,
    client::{Block, Failed, Result},
    list_append::parse,
    rows::Rows,
    scenario::{Last, Recorder, Scenario},
};
use crate::{
    check::{self, Anomaly, Findings, Kind},
    history::{History, Step},
};

const KEYS: u64 = 12;
const THINKING: Duration = Duration::from_millis(15);

pub struct Interactive {
    lists: Rows,
    isolation: Isolation,
    next_value: AtomicU64,
    /// What RETURNING has told of drawn values, by the row's id: of transactions that have committed.
    told: Mutex<BTreeMap<u64, String>>,
    /// Questions about such rows that were answered in two ways.
    changed: Mutex<Vec<String>>,
}

/// What one client knows of the lists in its transaction: what it was answered, with what it has appended since.
#[derive(Default)]
struct Memory {
    lists: BTreeMap<u64, Vec<u64>>,
    drawn: BTreeMap<u64, String>,
    steps: Vec<Step>,
}

impl Interactive {
    pub fn new(parameters: &Parameters) -> Interactive {
        Interactive {
            lists: Rows { table: "notes", value: "text NOT NULL", shape: parameters.shape, keys: KEYS },
            isolation: parameters.isolation,
            next_value: AtomicU64::new(1),
            told: Mutex::default(),
            changed: Mutex::default(),
        }
    }

    /// Asks for a list. Where the level lets others change what was merely read, whoever is about to write locks it.
    async fn read(&self, block: &mut Block<'_>, memory: &mut Memory, key: u64, to_write: bool) -> Result<()> {
        let lock = to_write && (self.isolation == Isolation::ReadCommitted || block.rng().chance(1, 4));
        let suffix = if lock { " FOR UPDATE" } else { "" };
        let answer = block.query(&format!("{}{suffix}", self.lists.select(key))).await?;
        let list = answer.first().map(parse).unwrap_or_default();
        memory.steps.push(Step::Read { key, seen: Some(list.clone()) });
        memory.lists.insert(key, list);
        Ok(())
    }

    /// Writes a list as the client has it in mind, with one value more.
    async fn append(&self, block: &mut Block<'_>, memory: &mut Memory, key: u64, value: u64) -> Result<()> {
        if self.isolation == Isolation::ReadCommitted || !memory.lists.contains_key(&key) {
            self.read(block, memory, key, true).await?;
            think(block).await;
        }
        let list = memory.lists.entry(key).or_default();
        list.push(value);
        let text: Vec<String> = list.iter().map(u64::to_string).collect();
        let update = format!("UPDATE notes SET value = '{}' WHERE key = {key}", text.join(","));
        if block.query(&update).await?.affected != 1 {
            return Err(Failed::declined("the list is not there"));
        }
        memory.steps.push(Step::Append { key, value });
        Ok(())
    }

    /// Inserts what only the server knows, and remembers what it says of it.
    async fn draw_values(&self, block: &mut Block<'_>, memory: &mut Memory) -> Result<()> {
        let id = self.next_value.fetch_add(1, Ordering::Relaxed);
        let values = format!("({id}, nextval('drawn_numbers'), gen_random_uuid(), clock_timestamp())");
        let insert = format!("INSERT INTO drawn VALUES {values} RETURNING id, number, token, drawn_at");
        let answer = block.query(&insert).await?;
        memory.drawn.insert(id, in_one_line(&answer));
        Ok(())
    }

    /// Asks once more for a row that it has made.
    async fn look_again(&self, block: &mut Block<'_>, memory: &Memory) -> Result<()> {
        let Some((id, told)) = memory.drawn.first_key_value() else { return Ok(()) };
        let answer = block.query(&format!("SELECT id, number, token, drawn_at FROM drawn WHERE id = {id}")).await?;
        let now = in_one_line(&answer);
        if now != *told {
            self.changed.lock().push(format!("within one transaction {told} became {now}"));
        }
        Ok(())
    }
}

impl Scenario for Interactive {
    type Step = Vec<Step>;

    fn setup(&self, is_locus: bool) -> Vec<String> {
        let mut statements = self.lists.create(is_locus);
        statements.extend((0..KEYS).map(|key| self.lists.insert(key, "''")));
        statements.push("CREATE SEQUENCE drawn_numbers".into());
        let columns = "id int8 PRIMARY KEY, number int8 NOT NULL, token uuid NOT NULL, drawn_at timestamptz NOT NULL";
        statements.push(format!("CREATE TABLE drawn ({columns})"));
        statements
    }

    fn split(&self, rng: &mut Rng) -> Option<String> {
        Some(self.lists.split_at(rng.below(KEYS)))
    }

    /// What it is going to append, and to ask for; what else it asks depends on the answers.
    fn draw(&self, client: &mut Client) -> Vec<Step> {
        let reads_only = client.is_reader();
        let rng = &mut client.rng;
        (0..rng.between(1, 3))
            .map(|_| {
                let key = rng.below(KEYS).min(rng.below(KEYS));
                match !reads_only && rng.chance(2, 3) {
                    true => Step::Append { key, value: self.next_value.fetch_add(1, Ordering::Relaxed) },
                    false => Step::Read { key, seen: None },
                }
            })
            .collect()
    }

    fn run<'a>(&'a self, client: &'a mut Client, steps: &'a Vec<Step>) -> BoxFuture<'a, Result<Vec<Step>>> {
        Box::pin(async move {
            let draws = !client.is_reader() && client.rng.chance(1, 2);
            let mut memory = Memory::default();
            let mut block = client.begin().await?;
            if draws {
                self.draw_values(&mut block, &mut memory).await?;
            }
            for step in steps {
                match step {
                    Step::Append { key, value } => self.append(&mut block, &mut memory, *key, *value).await?,
                    Step::Read { key, .. } => self.read(&mut block, &mut memory, *key, false).await?,
                    Step::Scan { .. } => {}
                }
                think(&mut block).await;
            }
            if block.rng().chance(1, 3)
                && let Some(key) = memory.lists.keys().next().copied()
            {
                self.read(&mut block, &mut memory, key, false).await?;
            }
            self.look_again(&mut block, &memory).await?;
            block.commit().await?;
            self.told.lock().extend(memory.drawn);
            Ok(memory.steps)
        })
    }

    fn last<'a>(&'a self, client: &'a mut Client, history: &'a Recorder<Vec<Step>>) -> BoxFuture<'a, Last> {
        Box::pin(async move {
            let begin = client.now();
            let rows = client.query_until_answered(&self.lists.select_all()).await?.rows;
            let read = |row: &Vec<Option<String>>| {
                let key = row.first()?.as_deref()?.parse().ok()?;
                Some(Step::Read { key, seen: Some(parse(row.get(1)?.as_deref()?)) })
            };
            history.add(begin, client.now(), rows.iter().filter_map(read).collect());
            let drawn = client.query_until_answered("SELECT id, number, token, drawn_at FROM drawn").await?;
            Ok(self.compare(&drawn))
        })
    }

    fn check(&self, history: &History<Vec<Step>>) -> Vec<Anomaly> {
        check::list_append::check(history)
    }
}

impl Interactive {
    /// What committed transactions were told, and what is there.
    fn compare(&self, answer: &Answer) -> Vec<Anomaly> {
        let mut findings = Findings::default();
        for changed in self.changed.lock().iter() {
            findings.add(Kind::ChangedAnswer, &[], || changed.clone());
        }
        let there: BTreeMap<&str, String> =
            answer.rows.iter().filter_map(|row| Some((row.first()?.as_deref()?, shown(row)))).collect();
        for (id, told) in self.told.lock().iter() {
            match there.get(id.to_string().as_str()) {
                Some(now) if now == told => {}
                Some(now) => {
                    findings.add(Kind::ChangedAnswer, &[], || format!("a client was told {told}, and it is {now}"))
                }
                None => findings.add(Kind::LostWrite, &[], || format!("a client was told {told}, which is not there")),
            }
        }
        findings.finish()
    }
}

async fn think(block: &mut Block<'_>) {
    let nanos = block.rng().below(THINKING.as_nanos() as u64);
    block.sleep(Duration::from_nanos(nanos)).await;
}

fn in_one_line(answer: &Answer) -> String {
    answer.rows.first().map(|row| shown(row)).unwrap_or_default()
}

fn shown(row: &[Option<String>]) -> String {
    let fields: Vec<&str> = row.iter().map(|field| field.as_deref().unwrap_or("NULL")).collect();
    format!("({})", fields.join(", "))
}
