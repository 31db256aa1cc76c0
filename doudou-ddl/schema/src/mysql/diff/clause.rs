//! The clauses of an `ALTER TABLE`, and the statement that joins them.

use sea_query::ColumnDef;

use crate::mysql::sql::{self, identifier};
use crate::plan::{Change, Statement};

/// The position of a clause in its statement. Drops come first, to free names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    DropForeignKey,
    DropCheck,
    DropIndex,
    DropColumn,
    Column,
    AddIndex,
    AddFulltext,
    /// Like `AddFulltext`, but an earlier statement must drop the index of the same name.
    AddFulltextAgain,
    AddCheck,
    AddForeignKey,
    Option,
}

/// One clause of an `ALTER TABLE`, and what it changes.
#[derive(Debug, Clone)]
pub(super) struct Clause {
    pub(super) group: Group,
    /// The clause's SQL. Empty if another clause makes this change.
    pub(super) sql: String,
    pub(super) changes: Vec<Change>,
    /// Whether the clause may be metadata-only.
    pub(super) instant: bool,
}

impl Clause {
    pub(super) fn new(group: Group, sql: impl Into<String>) -> Self {
        let instant = matches!(group, Group::DropColumn | Group::Column);
        Self { group, sql: sql.into(), changes: Vec::new(), instant }
    }

    pub(super) fn drop_column(name: &str) -> Self {
        Self::new(Group::DropColumn, sql::clause(|alter| alter.drop_column(name.to_owned())))
    }

    pub(super) fn add_column(definition: ColumnDef) -> Self {
        Self::new(Group::Column, sql::clause(|alter| alter.add_column(definition)))
    }

    /// Creates a clause without SQL that only reports a change.
    pub(super) fn of(change: Change) -> Self {
        Self { changes: vec![change], ..Self::new(Group::Option, "").quick() }
    }

    /// Marks the clause as one that may be metadata-only.
    pub(super) fn quick(self) -> Self {
        Self { instant: true, ..self }
    }

    pub(super) fn with(mut self, change: Change) -> Self {
        self.changes.push(change);
        self
    }
}

/// Joins clauses into one `ALTER TABLE`. Returns `None` if they contain no SQL.
pub(super) fn alter(table: &str, mut clauses: Vec<Clause>) -> Option<Statement> {
    let adds_rule = clauses.iter().any(|clause| {
        matches!(
            clause.group,
            Group::AddIndex | Group::AddFulltext | Group::AddFulltextAgain | Group::AddCheck
        )
    });
    clauses.sort_by_key(|clause| clause.group);
    let texts: Vec<&str> =
        clauses.iter().map(|clause| &*clause.sql).filter(|sql| !sql.is_empty()).collect();
    if texts.is_empty() {
        return None;
    }
    let sql = format!("ALTER TABLE {} {}", identifier(table), texts.join(", "));
    let instant = clauses.iter().all(|clause| clause.instant);
    let changes = clauses.into_iter().flat_map(|clause| clause.changes).collect();
    Some(Statement {
        table: table.to_owned(),
        sql,
        changes,
        alter: true,
        adds_rule,
        instant,
        ..Statement::default()
    })
}
