//! What a running statement sees of its session, apart from the transaction.

use std::sync::{Arc, atomic::AtomicBool};

use txn::Txn;

use crate::{
    error::Result,
    exec,
    expr::EvalContext,
    shared::sequence::StatementSequences,
    types::{DataType, Value, binary::settle},
    views::SystemViews,
};

pub(crate) struct Environment {
    pub eval: EvalContext,
    pub system: SystemViews,
    pub sequences: StatementSequences,
    pub memory: Arc<exec::MemoryPool>,
    pub memory_bytes_max: usize,
    pub workspace: exec::Workspace,
    pub deferral: exec::Deferral,
    /// See [`exec::Context::unseen`].
    pub unseen: Option<base::TableId>,
}

impl Environment {
    pub(crate) fn context<'a>(&'a self, txn: &'a mut Txn, cancel: &'a AtomicBool) -> exec::Context<'a> {
        exec::Context {
            txn,
            eval: self.eval.clone(),
            cancel,
            system: &self.system,
            sequences: &self.sequences,
            memory: &self.memory,
            memory_bytes_max: self.memory_bytes_max,
            workspace: &self.workspace,
            routines: None,
            deferral: &self.deferral,
            unseen: self.unseen,
        }
    }

    /// Takes the values of a statement's parameters, which are of these types. What takes the catalog is read now: it may have changed
    /// since the client sent them.
    pub(crate) fn parameters(&mut self, values: Arc<[Value]>, types: &[DataType]) -> Result<()> {
        if types.iter().all(|ty| ty.user_kind().is_none()) {
            self.eval.parameters = values;
            return Ok(());
        }
        let settled = values.iter().zip(types).map(|(value, ty)| settle(value, *ty, self.eval.format()));
        self.eval.parameters = settled.collect::<Result<_>>()?;
        Ok(())
    }
}
