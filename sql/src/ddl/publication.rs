//! CREATE, ALTER and DROP PUBLICATION, and what publications ask of the tables in them.

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::{Object, Privileges, RoleId};
use base::TableId;

use super::{
    SchemaChange,
    grant::denied,
    owner::{may_create_schemas, must_own, must_own_relation, new_owner},
    role::{DENIED, acting, audit, is_superuser},
    table_of,
};
use crate::{
    access,
    catalog::{
        CatalogView, ColumnId, Relation,
        publication::{Actions, Publication, ReplicaIdentity, is_publishable, no_publication},
        store::Stored,
        system::kind_word,
    },
    encode::table_span,
    error::{Result, SqlError, SqlState},
    names::is_temporary,
    parse::{
        publication::{Alteration, Member, Options, PublicationStatement},
        roles::RoleName,
    },
    settings::parse_bool,
};

pub(super) async fn publication_statement(
    change: &mut SchemaChange<'_>,
    statement: &PublicationStatement,
) -> Result<()> {
    match statement {
        PublicationStatement::Create { name, has_all_tables, members, options } => {
            // The same privilege.
            may_create_schemas(change)?;
            if *has_all_tables && !is_superuser(change) {
                return Err(SqlError::new(DENIED, "must be superuser to create FOR ALL TABLES publication"));
            }
            must_be_free(change, name)?;
            let mut publication = Publication {
                oid: change.oid().await?,
                name: name.clone(),
                owner: acting(change),
                actions: actions(options, Actions::ALL)?,
                has_all_tables: *has_all_tables,
                tables: BTreeMap::new(),
            };
            add_tables(change, &mut publication, &tables(change, members)?).await?;
            audit(change, "publication", name, "created");
            change.store(Stored::Publication(publication))
        }
        PublicationStatement::Alter { name, change: alteration } => {
            let mut publication = own_publication(change, name)?;
            alter(change, &mut publication, alteration).await?;
            audit(change, "publication", name, "altered");
            change.store(Stored::Publication(publication))
        }
        PublicationStatement::Drop { names, if_exists } => {
            for name in names {
                if *if_exists && change.catalog.snapshot.publications.named(name).is_none() {
                    change.notice(SqlState("00000"), format!("publication \"{name}\" does not exist, skipping"));
                    continue;
                }
                change.remove(own_publication(change, name)?.oid)?;
                audit(change, "publication", name, "dropped");
            }
            Ok(())
        }
    }
}

async fn alter(change: &mut SchemaChange<'_>, publication: &mut Publication, alteration: &Alteration) -> Result<()> {
    match alteration {
        Alteration::Options(options) => publication.actions = actions(options, publication.actions)?,
        Alteration::Rename(name) => {
            must_be_free(change, name)?;
            name.clone_into(&mut publication.name);
        }
        Alteration::Owner(role) => publication.owner = fit_owner(change, publication, role)?,
        Alteration::Add(_) | Alteration::Set(_) | Alteration::Drop(_) if publication.has_all_tables => {
            let message = format!("publication \"{}\" is defined as FOR ALL TABLES", publication.name);
            return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .detail("Tables cannot be added to or dropped from FOR ALL TABLES publications."));
        }
        Alteration::Add(members) => add_tables(change, publication, &tables(change, members)?).await?,
        Alteration::Set(members) => {
            let mut wanted = tables(change, members)?;
            publication.tables.retain(|id, _| wanted.remove(id).is_some());
            add_tables(change, publication, &wanted).await?;
        }
        Alteration::Drop(members) => {
            for (id, relation) in tables(change, members)? {
                if publication.tables.remove(&id).is_none() {
                    let message = format!("relation \"{}\" is not part of the publication", relation.name);
                    return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
                }
            }
        }
    }
    Ok(())
}

pub(super) fn own_publication(change: &SchemaChange<'_>, name: &str) -> Result<Publication> {
    let snapshot = &change.catalog.snapshot;
    let found = snapshot.publications.named(name).ok_or_else(|| no_publication(name))?;
    must_own(change, &snapshot.roles.name(found.owner), "publication", name)?;
    Ok(found.clone())
}

fn must_be_free(change: &SchemaChange<'_>, name: &str) -> Result<()> {
    match change.catalog.snapshot.publications.named(name) {
        Some(_) => Err(SqlError::new(SqlState::DUPLICATE_OBJECT, format!("publication \"{name}\" already exists"))),
        None => Ok(()),
    }
}

/// Returns the new owner. Unless a superuser says so, it must be one who could have made the publication.
fn fit_owner(change: &SchemaChange<'_>, publication: &Publication, role: &RoleName) -> Result<RoleId> {
    let snapshot = &change.catalog.snapshot;
    let owner = snapshot.roles.oid(&new_owner(change, role)?);
    if owner == publication.owner || is_superuser(change) {
        return Ok(owner);
    }
    if !access::database_held(snapshot, owner, snapshot.database()).contains(Privileges::CREATE) {
        return Err(denied(Object::Database, &snapshot.database().name));
    }
    if publication.has_all_tables && !snapshot.roles.get(owner).is_some_and(|role| role.superuser) {
        let message = format!("permission denied to change owner of publication \"{}\"", publication.name);
        return Err(
            SqlError::new(DENIED, message).hint("The owner of a FOR ALL TABLES publication must be a superuser.")
        );
    }
    Ok(owner)
}

fn tables(change: &SchemaChange<'_>, members: &[Member]) -> Result<BTreeMap<TableId, Arc<Relation>>> {
    let table = |member: &Member| match member {
        Member::Table(name) => change.find(name).map(|relation| (relation.id, relation)),
        Member::Unsupported(what) => Err(SqlError::unsupported(what)),
    };
    members.iter().map(table).collect()
}

async fn add_tables(
    change: &SchemaChange<'_>,
    publication: &mut Publication,
    tables: &BTreeMap<TableId, Arc<Relation>>,
) -> Result<()> {
    for (id, relation) in tables {
        must_own_relation(change, relation)?;
        if !is_publishable(relation) {
            let kind = match kind_word(relation) {
                "table" if is_temporary(&relation.schema) => "temporary table",
                "table" => "unlogged table",
                other => other,
            };
            let message = format!("cannot add relation \"{}\" to publication", relation.name);
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
                .detail(format!("This operation is not supported for {kind}s.")));
        }
        if publication.tables.insert(*id, change.oid().await?).is_some() {
            let message =
                format!("relation \"{}\" is already member of publication \"{}\"", relation.name, publication.name);
            return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
        }
    }
    Ok(())
}

/// Returns what is published with these options; `actions` where they do not say.
fn actions(options: &Options, mut actions: Actions) -> Result<Actions> {
    let wrong = |message: String| Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    for (position, (name, value)) in options.iter().enumerate() {
        if options[..position].iter().any(|(earlier, _)| earlier == name) {
            return wrong("conflicting or redundant options".to_owned());
        }
        match (name.as_str(), value) {
            ("publish", None) => return wrong("publish requires a parameter".to_owned()),
            ("publish", Some(list)) => {
                actions = Actions::default();
                for action in list.split(',').filter(|_| !list.trim().is_empty()) {
                    match action.trim().to_ascii_lowercase().as_str() {
                        "insert" => actions.insert = true,
                        "update" => actions.update = true,
                        "delete" => actions.delete = true,
                        "truncate" => actions.truncate = true,
                        other => return wrong(format!("unrecognized \"publish\" value: \"{other}\"")),
                    }
                }
            }
            ("publish_via_partition_root", value) => match value.as_deref().map_or(Some(true), parse_bool) {
                Some(false) => {}
                Some(true) => return Err(SqlError::unsupported(name)),
                None => return wrong(format!("{name} requires a Boolean value")),
            },
            _ => return wrong(format!("unrecognized publication parameter: \"{name}\"")),
        }
    }
    Ok(actions)
}

/// Takes the tables that a statement has dropped out of their publications. Fails with 55000 if it has made one of them `UNLOGGED`.
pub(super) fn tidy_publications(change: &mut SchemaChange<'_>) -> Result<()> {
    let snapshot = Arc::clone(&change.catalog.snapshot);
    for publication in snapshot.publications.iter() {
        let changed = || publication.tables.keys().filter(|id| change.state.has_changed(id.0));
        if let Some(table) = changed().filter_map(|id| snapshot.get(*id)).find(|table| !is_publishable(table)) {
            let message =
                format!("cannot change table \"{}\" to unlogged because it is part of a publication", table.name);
            return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .detail("Unlogged relations cannot be replicated."));
        }
        if changed().any(|id| snapshot.get(*id).is_none()) {
            let mut rest = publication.clone();
            rest.tables.retain(|id, _| snapshot.get(*id).is_some());
            change.store(Stored::Publication(rest))?;
        }
    }
    Ok(())
}

/// Gives all publications of a role to another one; without one, drops them.
pub(super) fn pass_publications(change: &mut SchemaChange<'_>, from: RoleId, to: Option<RoleId>) -> Result<()> {
    let all = change.catalog.snapshot.publications.clone();
    all.iter().filter(|publication| publication.owner == from).try_for_each(|publication| match to {
        Some(owner) => change.store(Stored::Publication(Publication { owner, ..publication.clone() })),
        None => change.remove(publication.oid),
    })
}

/// Prepares the rewriting of a table. A stream of changes passes over rewritten rows, so the transaction's own changes must not be
/// among them: fails with 0A000 if a published table has any, and keeps later ones from being loaded in bulk.
pub(super) fn note_rewrite(change: &mut SchemaChange<'_>, old: &Relation, new: &Relation) -> Result<()> {
    // All rows are sent of a table that the transaction has made or emptied.
    if !change.state.is_new_space(table_of(old)?.primary().id) {
        must_have_no_changes(change, old, "a rewrite")?;
        change.state.rewritten.insert(table_of(new)?.primary().id);
    }
    Ok(())
}

/// Fails with 0A000 if readers need the column to find rows that the transaction has changed.
pub(super) fn check_dropped_column(change: &mut SchemaChange<'_>, relation: &Relation, column: ColumnId) -> Result<()> {
    match ReplicaIdentity::of(table_of(relation)?) {
        ReplicaIdentity::Key(index) if index.columns.iter().all(|key| key.column != column) => Ok(()),
        _ => must_have_no_changes(change, relation, "dropping a column of the replica identity"),
    }
}

/// Fails with 0A000 if the transaction has changed rows of a published table. They are sent as the table is defined at the commit, which
/// `operation` would spoil.
pub(super) fn must_have_no_changes(change: &mut SchemaChange<'_>, relation: &Relation, operation: &str) -> Result<()> {
    let is_new = change.state.is_new_space(table_of(relation)?.primary().id);
    if is_new || change.catalog.published(relation).is_empty() || !change.txn.may_have_written(&table_span(relation.id))
    {
        return Ok(());
    }
    let what =
        format!("{operation} of the published table \"{}\" in a transaction that has changed its rows", relation.name);
    Err(SqlError::unsupported(what).hint("Commit first, or change the rows after the definition."))
}
