//! CREATE INDEX and ALTER TABLE, which outside a block leave the rows to a job and keep nobody from writing the table.

use std::{
    pin::pin,
    sync::{Arc, Weak},
    time::Duration,
};

use futures::future::{Either, select};
use sqlparser::ast;

use super::{Ending, Portal, Session, Startup, Step, program::Lent, run::run_transactional, state::failed_block};
use crate::{
    backup::Adopter,
    catalog::store::BuildId,
    ddl::job::{self, Job},
    error::{Result, SqlError, SqlState},
    shared::{Database, database::may_succeed_later},
};

/// Jobs of other gateways that a gateway does at the same time.
const ADOPTED_MAX: usize = 8;

/// Whether a statement leaves a job to be done after its transaction.
#[derive(Default)]
pub(super) enum Later {
    #[default]
    Not,
    Perhaps,
    Entered(Arc<Job>),
}

pub(super) async fn change_with_job(
    session: &mut Session,
    portal: &mut Portal,
    syntax: &ast::Statement,
    max_rows: usize,
    ending: Ending,
) -> Result<Step> {
    let alone = session.state.is_idle() && ending == Ending::Commit;
    if matches!(syntax, ast::Statement::CreateIndex(create) if create.concurrently) && !alone {
        let message = "CREATE INDEX CONCURRENTLY cannot run inside a transaction block";
        return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
    }
    // Several operations happen together or not at all.
    let is_one = !matches!(syntax, ast::Statement::AlterTable(alter) if alter.operations.len() > 1);
    session.job = if alone && is_one { Later::Perhaps } else { Later::Not };
    let outcome = run_transactional(session, portal, max_rows, ending).await;
    let Later::Entered(job) = std::mem::take(&mut session.job) else { return outcome };
    let step = outcome?;
    if let Err(error) = Box::pin(run_job(session, &job)).await {
        if let Err(error) = job.give_up(&session.database).await {
            tracing::warn!(%error, "a job that was not wanted any more is left to the background");
        }
        return Err(error);
    }
    Ok(step)
}

/// Does a job in a session that is between transactions, within its limits.
async fn run_job(session: &mut Session, job: &Job) -> Result<()> {
    let (limits, database) = (session.limits(), Arc::clone(&session.database));
    // Functions run in the job's transactions, which only read. This one holds their place.
    session.environment().await?;
    session.transaction().ok_or_else(failed_block)?.characteristics.read_only = true;
    let done = {
        let mut lent = Lent::for_schema_change(session)?;
        limits.guard(pin!(job.run(&database, &mut lent.parts().1))).await
    };
    session.undo().await;
    done
}

/// Goes on with jobs whose gateway is gone, until this one is.
pub(super) async fn adopt_jobs(database: Weak<Database>) {
    // Each job that runs has a reference.
    let running = Arc::new(());
    let mut backups = Adopter::default();
    loop {
        let Some(strong) = database.upgrade() else { return };
        let (runtime, interval) = (Arc::clone(&strong.client.runtime), strong.options.adopt_interval);
        if let Err(error) = resume_all(&strong, &running).await {
            tracing::warn!(%error, "looking for jobs that other gateways have left: trying again later");
        }
        if let Err(error) = backups.look(&strong).await {
            tracing::warn!(%error, "looking for continuous backups that no gateway is at: trying again later");
        }
        drop(strong);
        // Gateways that start together spread out.
        let jitter = Duration::from_millis(runtime.random_u64() % (interval.as_millis() as u64).max(1));
        runtime.sleep(interval / 2 + jitter).await;
    }
}

async fn resume_all(database: &Arc<Database>, running: &Arc<()>) -> Result<()> {
    for id in job::begun(database).await? {
        if Arc::strong_count(running) <= ADOPTED_MAX && job::is_left_alone(database, id).await? {
            let (owned, counted) = (Arc::clone(database), Arc::clone(running));
            database.client.runtime.spawn(Box::pin(async move {
                if let Err(error) = resume(&owned, id).await {
                    tracing::warn!(%error, "a job is left to the next look");
                }
                drop(counted);
            }));
        }
    }
    Ok(())
}

async fn resume(database: &Arc<Database>, id: BuildId) -> Result<()> {
    tracing::info!(table = id.table.0, index = id.index, "going on with a job that another gateway has begun");
    // The job of a table that is gone is given up from any database.
    let home = database.catalog.latest().and_then(|all| all.databases.get(all.home_of(id.table.0)?).cloned());
    let mut session = Session::new(Arc::clone(database), Startup::of_system(home.unwrap_or_default()))?;
    let job = Job { id, eval: session.environment().await?.eval };
    match select(pin!(run_job(&mut session, &job)), pin!(until_unwanted(database, &job))).await {
        Either::Left((Err(error), _)) if !may_succeed_later(&error) => {
            // Whoever wanted it is not there to be told.
            tracing::warn!(%error, table = id.table.0, index = id.index, "the job has failed");
        }
        Either::Left((done, _)) => return done,
        Either::Right(_) => {}
    }
    job.give_up(database).await
}

/// No client is there to cancel an adopted job whose function does not return: dropping what it builds does.
async fn until_unwanted(database: &Database, job: &Job) {
    loop {
        database.client.runtime.sleep(database.options.adopt_interval).await;
        if let Ok(false) = job.is_wanted(database).await {
            return;
        }
    }
}
