//! The types of a routine as one call has them.

use std::sync::Arc;

use crate::{
    catalog::{CatalogView, Routine, types::base_type},
    expr::resolve,
    types::{DataType, user::Kind},
};

/// Returns the routine without polymorphic types, for arguments of these types, and with the base type of its result.
pub fn instantiate(routine: &Arc<Routine>, types: &[DataType], catalog: &dyn CatalogView) -> Arc<Routine> {
    if !routine.is_polymorphic() && routine.returns.user_kind() != Some(Kind::Domain) {
        return Arc::clone(routine);
    }
    let (declared, mut instance) = (routine.input_types(), Routine::clone(routine));
    let concrete = |ty| resolve::concrete(&declared, types, ty).map_or(ty, |(_, ty)| ty);
    instance.parameters.iter_mut().for_each(|parameter| parameter.ty = concrete(parameter.ty));
    instance.returns = base_type((concrete(routine.returns), -1), catalog).0;
    Arc::new(instance)
}
