//! How the rows of a table are reached.

use std::sync::Arc;

use txn::{LockMode, WaitPolicy};

use crate::{
    catalog::{Relation, Table, TableStatistics, details::Computed},
    encode::{IndexLayout, KeyColumn},
    error::Result,
    expr::Expr,
    types::DataType,
};

/// Names a scan whose rows are locked. When such a row turns out to be newer than what the statement reads (READ COMMITTED),
/// the plan below is run again with the scan giving just this row: see `exec::recheck`.
pub type Mark = u32;

/// How the rows of a table are reached.
#[derive(Clone, Debug)]
pub struct Scan {
    pub relation: Arc<Relation>,
    pub layouts: Layouts,
    /// Position in `Table::indexes`.
    pub index: usize,
    pub access: Access,
    /// Evaluated where the rows lie; over all columns of the table (slots are positions in `Table::columns`).
    pub filter: Option<Expr>,
    /// What comes out: positions in `Table::columns`.
    pub columns: Vec<usize>,
    /// Those of `columns` that nobody looks at. They may come out as NULL.
    pub unread: Vec<usize>,
    /// A last output column with the encoded key of the row in the primary index (`bytea`), for locking and changing.
    pub with_key: bool,
    /// Set where rows are locked or changed.
    pub mark: Option<Mark>,
    pub reverse: bool,
    /// At most so many rows are needed.
    pub limit: Option<Expr>,
    /// Below a small LIMIT that does not reach it: the rows of the first page. Those that follow grow.
    pub first_rows: Option<usize>,
    /// Point access only: rows are locked and read at their newest in one go.
    pub lock: Option<(LockMode, WaitPolicy)>,
    pub alias: Option<String>,
    /// What indexes compute from a row (`Table::computed`), over the table's columns: conditions may be about it.
    pub computed: Arc<[Expr]>,
    /// Set by the last rule of the optimizer, where a scan that runs again and again may hash its rows.
    pub hash_keys: Option<Arc<HashKeys>>,
    /// Of at least one row.
    pub statistics: Option<Arc<TableStatistics>>,
}

/// Equalities between the rows of a scan and those of enclosing queries, as two lists of sides.
#[derive(Debug)]
pub struct HashKeys {
    /// Over all columns of the table.
    pub own: Vec<Expr>,
    pub outer: Vec<Expr>,
    /// Where they are those of the scan's access: the index that is read whole in its place. Else they are in the filter, and stay there.
    pub whole_index: Option<usize>,
    /// The runs of the scan after which hashing is worth its cost.
    pub after_runs: u32,
}

#[derive(Clone, Debug)]
pub enum Access {
    /// All rows whose first index columns equal `prefix`, and whose next one lies between the bounds.
    Range { prefix: Vec<Expr>, lower: Option<Bound>, upper: Option<Bound> },
    /// All columns of a unique index (in index order) are given: at most one row each. The expressions do not look at any row.
    Points(Vec<Vec<Expr>>),
    /// As `Points` for an index of one column: the elements of an array.
    PointArray(Expr),
    /// Several spans, of the index or of others, name the rows that may match. All conditions stay in the filter.
    Search(Probe),
}

/// How an index is searched for candidates.
#[derive(Clone, Debug)]
pub enum Probe {
    /// An ordered index whose first column is among the elements of `array`.
    List { array: Expr },
    /// An inverted index, for `column operator operand`; `part` is the column's position in the index.
    Terms { part: usize, operator: &'static str, operand: Expr },
    /// The rows that any of the paths leads to. The scan's own index is the primary one.
    Union(Vec<Path>),
    /// Those that all of them lead to.
    Intersection(Vec<Path>),
}

impl Probe {
    /// A search that finds more rows is given up for the whole table.
    pub const ROWS_MAX: usize = 32 << 10;
}

/// One of several ways to the rows of a scan.
#[derive(Clone, Debug)]
pub struct Path {
    pub index: usize,
    pub access: Access,
}

#[derive(Clone, Debug)]
pub struct Bound {
    pub value: Expr,
    pub inclusive: bool,
}

impl Scan {
    /// All rows of a table through its primary index, all columns.
    pub fn full(relation: Arc<Relation>, alias: Option<String>) -> Result<Scan> {
        let (columns, layouts) = ((0..relation.columns().len()).collect(), layouts(&relation)?);
        Ok(Scan { columns, alias, ..Scan::with_layouts(relation, layouts) })
    }

    /// All rows of a table through its primary index, no columns.
    pub(super) fn with_layouts(relation: Arc<Relation>, layouts: Layouts) -> Scan {
        Scan {
            layouts,
            relation,
            index: 0,
            access: Access::Range { prefix: Vec::new(), lower: None, upper: None },
            filter: None,
            columns: Vec::new(),
            unread: Vec::new(),
            with_key: false,
            mark: None,
            reverse: false,
            limit: None,
            first_rows: None,
            lock: None,
            alias: None,
            computed: Arc::from([]),
            hash_keys: None,
            statistics: None,
        }
    }

    /// The table; a scan is never made of anything else.
    pub fn table(&self) -> &Table {
        table_of(&self.relation)
    }

    pub fn types(&self) -> Vec<DataType> {
        table_types(&self.relation, &self.columns, self.with_key)
    }

    /// Whether the index alone has all that is asked for.
    pub fn is_covered(&self) -> bool {
        self.is_covered_by(self.index)
    }

    /// The same for any index of the table.
    pub fn is_covered_by(&self, index: usize) -> bool {
        let layout = &self.layouts[index];
        let filtered = self.filter.as_ref().map(Expr::columns).unwrap_or_default();
        self.columns.iter().copied().chain(filtered).all(|slot| layout.provides(slot))
    }

    /// Whether an index has one entry for each row, in the order of plain columns.
    pub fn lists_all_rows(&self, index: usize) -> bool {
        let layout = &self.layouts[index];
        self.table().indexes[index].is_whole() && !layout.is_computed() && layout.inverted_parts().is_empty()
    }

    /// Whether its rows come in the ascending order of these output columns, NULLs last.
    pub fn is_ordered_by(&self, columns: &[Expr]) -> bool {
        let Access::Range { prefix, .. } = &self.access else { return false };
        let parts = &self.layouts[self.index].columns()[prefix.len()..];
        let leads = |(column, part): (&Expr, &KeyColumn)| {
            matches!(column, Expr::Column { slot, .. } if self.columns.get(*slot) == Some(&part.slot))
                && !(part.descending || part.nulls_first)
        };
        !self.reverse && (1..=parts.len()).contains(&columns.len()) && columns.iter().zip(parts).all(leads)
    }

    /// Whether every access is by full unique key.
    pub fn is_point(&self) -> bool {
        matches!(self.access, Access::Points(_) | Access::PointArray(_))
    }
}

/// The layouts of a table's indexes, in order.
pub type Layouts = Arc<[IndexLayout]>;

/// Works out how a table is stored.
pub fn layouts(relation: &Relation) -> Result<Layouts> {
    let table = table_of(relation);
    table.indexes.iter().map(|index| IndexLayout::new(relation.id, table, index)).collect()
}

/// The table behind a relation that the binder has checked to be one.
pub fn table_of(relation: &Relation) -> &Table {
    relation.table().expect("the binder scans tables only")
}

pub(super) fn table_types(relation: &Relation, columns: &[usize], with_key: bool) -> Vec<DataType> {
    let all = relation.columns();
    let mut types: Vec<DataType> = columns.iter().map(|&position| all[position].ty).collect();
    if with_key {
        types.push(DataType::BYTEA);
    }
    types
}

/// Returns what the indexes of a table compute ([`Table::computed`]) as it is evaluated for a row: an expression of a partial index
/// is NULL where the predicate does not hold, because it may fail there.
pub fn guarded(table: &Table, computed: &[Expr]) -> Arc<[Expr]> {
    let parts = table.computed();
    let guard = |(part, expr): (&Computed<'_>, &Expr)| match parts
        .iter()
        .position(|other| other.index == part.index && other.is_predicate && !part.is_predicate)
    {
        Some(at) => Expr::Case { branches: vec![(computed[at].clone(), expr.clone())], otherwise: None, ty: part.ty },
        None => expr.clone(),
    };
    parts.iter().zip(computed).map(guard).collect()
}
