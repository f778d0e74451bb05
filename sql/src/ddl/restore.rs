//! RESTORE DATABASE: a copy as of a template (`copy`), from a backup. It is one transaction: until that commits nobody knows its key
//! spaces, and they are collected as garbage if it never does.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    SchemaChange,
    copy::{Destination, put_sequence, renumbering},
    databases::{new_database_name, turn_to},
    job::reject,
    renumber::{Renumbering, oids_of},
    role::audit,
};
use crate::{
    backup::{Image, Merge, Request},
    catalog::{
        DatabaseInfo, RelationKind, Role, Snapshot,
        comment::{Subject, class},
        databases::FIRST,
        store::{Counter, Stored},
    },
    encode::locate,
    error::{Result, SqlError, SqlState},
    names::is_temporary,
    parse::backup::Transfer,
    shared::moment::{shown, timestamp_of},
    types::Value,
};

/// The session has seen to it that a superuser asks.
pub(super) async fn restore_database(change: &mut SchemaChange<'_>, statement: &Transfer) -> Result<()> {
    let (database, name) = (Arc::clone(change.database), &statement.name);
    let runtime = &database.client.runtime;
    let oid = destination(change, name).await?;
    let (session, now) = ((&change.environment.eval.session, &change.catalog), change.as_of.timestamp);
    let wanted = statement.as_of.as_ref().map(|time| timestamp_of(time, session, runtime, now)).transpose()?;
    let chain = Request::of(&database, statement)?.chain(&database).await?;
    let at = chain.moment(wanted)?;
    let (bytes_total, bytes_held) = chain.bytes_for(at);
    let _memory = database.reserve(bytes_held)?;
    let progress = database.transfers.begin("restore", name, runtime.wall_micros(), Some(bytes_total));
    let mut merge = Merge::open(&chain, at, &**runtime, Arc::clone(&progress)).await?;
    let image = Image::read(&mut merge).await?;

    let objects = lasting_objects(&image.catalog);
    let mut numbers = renumbering(change, &objects).await?;
    match_roles(change, &image.catalog, &objects, &mut numbers).await?;
    // A backup of the restored database will take the counter for what lies above its row ids.
    database.sequences.numbers_from(Counter::Row, 1, image.next_row_id).await?;
    put_database(change, &image, (oid, name), &mut numbers).await?;
    let home = turn_to(change, oid)?;
    clear(change, &image.catalog, &mut numbers)?;
    for mut object in objects {
        if let Stored::Relation(relation) = &object
            && let Some(state) = image.sequences.get(&relation.id)
        {
            put_sequence(change, numbers.table(relation.id), state)?;
        }
        numbers.apply(&mut object);
        change.store(object)?;
    }
    change.settle().await?;
    load_rows(change, &mut merge, &image.catalog, &numbers).await?;
    turn_to(change, home)?;

    audit(change, "database", name, format!("restored from {} as of {}", image.catalog.database().name, shown(at)));
    let (entries, bytes) = progress.done();
    change.rows = vec![[shown(at), entries.to_string(), bytes.to_string()].into_iter().map(Value::text).collect()];
    Ok(())
}

/// Returns the OID that the database will have. The first one is in every cluster and cannot be dropped, so it is filled if it is empty.
async fn destination(change: &mut SchemaChange<'_>, name: &str) -> Result<u32> {
    let first = change.catalog.snapshot.seen_from(FIRST).filter(|first| first.database().name == name);
    let Some(first) = first else {
        new_database_name(change, name)?;
        return change.oid().await;
    };
    let is_standard = |object: &Stored| match object {
        Stored::Schema(schema) => schema.name == "public",
        object => matches!(object, Stored::Comment(_)),
    };
    if lasting_objects(&first).iter().all(is_standard) {
        return Ok(FIRST);
    }
    Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("database \"{name}\" is not empty"))
        .hint("Restore under another name, or drop what is in it."))
}

/// Returns the objects of a database, without what belonged to sessions and to jobs that were under way.
fn lasting_objects(catalog: &Snapshot) -> Vec<Stored> {
    let mut objects = catalog.objects();
    let temporary = catalog.schemas().filter(|schema| is_temporary(&schema.name));
    let mut gone: BTreeSet<u32> = temporary.map(|schema| schema.oid).collect();
    for object in &mut objects {
        if let Stored::Relation(relation) = object
            && let RelationKind::Table(table) = &mut relation.kind
        {
            let unfinished: Vec<u32> = table.part_oids().filter(|oid| table.is_provisional(*oid)).collect();
            reject(table, &unfinished);
            table.details.rekeying = None;
            table.tidy_details();
            gone.extend(unfinished);
        }
    }
    while !gone.is_empty() {
        let goes = |object: &mut Stored| {
            let rests_on = catalog.footprint(object.oid()).unwrap_or_default().rests_on;
            gone.contains(&object.oid()) || !rests_on.is_disjoint(&gone)
        };
        gone = objects
            .extract_if(.., goes)
            .flat_map(|object| oids_of(&object).into_iter().chain([object.oid()]))
            .collect();
    }
    objects
}

/// Roles are found by their names. One that is missing, and owns something or has a privilege, is made: without attributes, password
/// or memberships, so that a restore lets nobody in.
async fn match_roles(
    change: &mut SchemaChange<'_>,
    source: &Snapshot,
    objects: &[Stored],
    numbers: &mut Renumbering,
) -> Result<()> {
    let oids = objects.iter().map(Stored::oid).chain([source.database().oid]);
    let mut needed: BTreeSet<u32> =
        oids.filter_map(|oid| source.footprint(oid)).flat_map(|found| found.rests_on).collect();
    needed.extend(source.database().role_settings.keys());
    for role in source.roles.iter().filter(|role| needed.contains(&role.oid)) {
        let oid = match change.catalog.snapshot.roles.named(&role.name) {
            Some(present) => present.oid,
            None => {
                let oid = change.oid().await?;
                change.store(Stored::Role(Role::new(oid, &role.name)))?;
                audit(change, "role", &role.name, "created by a restore");
                let message =
                    format!("role \"{}\" did not exist, and was created without the right to sign in", role.name);
                change.notice(SqlState("00000"), message);
                oid
            }
        };
        numbers.oids.insert(role.oid, oid);
    }
    Ok(())
}

/// Stores the database's own record, and the comment on it.
async fn put_database(
    change: &mut SchemaChange<'_>,
    image: &Image,
    (oid, name): (u32, &str),
    numbers: &mut Renumbering,
) -> Result<()> {
    let old = image.catalog.database();
    numbers.oids.insert(old.oid, oid);
    let mut database = DatabaseInfo { name: name.to_owned(), first_row_id: image.next_row_id, ..old.clone() };
    database.allows_connections |= oid == FIRST;
    database.role_settings.retain(|role, _| numbers.oids.contains_key(role));
    let mut records = vec![Stored::Database(database)];
    if let Some(comment) = image.catalog.comments.get(Subject::whole(class::DATABASE, old.oid)) {
        let present =
            change.catalog.snapshot.comments.get(Subject::whole(class::DATABASE, oid)).map(|present| present.oid);
        numbers.oids.insert(comment.oid, if let Some(present) = present { present } else { change.oid().await? });
        records.push(Stored::Comment(comment.clone()));
    }
    for mut record in records {
        numbers.apply(&mut record);
        change.store(record)?;
    }
    Ok(())
}

/// Makes way in a database that is there already. Its schema `public` keeps its OID, by which a gateway that starts looks for it.
fn clear(change: &mut SchemaChange<'_>, source: &Snapshot, numbers: &mut Renumbering) -> Result<()> {
    for object in lasting_objects(&change.catalog.snapshot) {
        match (&object, source.schema("public")) {
            (Stored::Schema(present), Some(public)) => drop(numbers.oids.insert(public.oid, present.oid)),
            _ => change.remove(object.oid())?,
        }
    }
    Ok(())
}

async fn load_rows(
    change: &mut SchemaChange<'_>,
    merge: &mut Merge<'_>,
    source: &Snapshot,
    numbers: &Renumbering,
) -> Result<()> {
    const PORTION_BYTES: usize = 256 << 10;
    let mut next = merge.next().await?;
    while let Some((key, _)) = &next {
        let space = locate(key);
        // The backups also hold what was dropped before the moment, or made after it.
        let wanted = space.filter(|(_, index)| numbers.spaces.contains_key(index));
        let wanted = wanted.and_then(|(table, index)| Some((source.get(table)?, index)));
        let mut destination = match wanted {
            Some((relation, index)) => Some(Destination::open(change, numbers, relation, index).await?),
            None => None,
        };
        let mut portion_bytes = 0;
        while let Some((key, value)) = next.take_if(|(key, _)| locate(key) == space) {
            if let Some(destination) = &mut destination {
                destination.put(&key, &value)?;
                portion_bytes += key.len() + value.len();
                if portion_bytes >= PORTION_BYTES {
                    portion_bytes = 0;
                    destination.stream.make_room(change.txn).await?;
                }
            }
            next = merge.next().await?;
        }
        if let Some(destination) = destination {
            destination.stream.finish(change.txn).await?;
        }
    }
    Ok(())
}
