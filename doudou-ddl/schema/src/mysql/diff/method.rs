//! Predicts how the server makes a change, by InnoDB's rules for online DDL.
//!
//! `live::online` asks the server instead, if the account may create a table.

use crate::mysql::model::{Column, Index, IndexKind, Server, Table};
use crate::mysql::sql::default_sql;
use crate::plan::{Change, Object, Risk, Sign};

/// The way in which a table is changed, in ascending order of cost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Method {
    /// Only the definition changes.
    Definition,
    /// The rows are read while writes continue.
    Scan,
    /// The table is rebuilt while writes continue.
    Rebuild,
    /// The rows are read while writes wait. Only a trial finds this.
    BlockingScan,
    /// The table is copied while writes wait.
    Copy,
}

impl Method {
    /// Returns the method for the changes of one `ALTER TABLE`, if no foreign key is checked.
    /// `tables` are the canonical table before and after them.
    pub(crate) fn of<'a>(
        changes: impl IntoIterator<Item = &'a Change>,
        tables: [&Table; 2],
        server: &Server,
    ) -> Self {
        let [old, new] = tables;
        let mut method = Self::Definition;
        let mut adds_or_drops_column = false;
        // Whether a type changes, or any other object than a column.
        let mut is_mixed = false;
        for change in changes {
            method = method.max(Self::of_change(change, tables, server));
            if let Object::Column(name) = change.object() {
                adds_or_drops_column |= change.sign() != Sign::Change;
                is_mixed |= changes_type(name, old, new);
            } else {
                is_mixed = true;
            }
        }

        // MySQL adds or drops a column instantly only beside other instant changes.
        let has_instant_columns = server.mariadb(10, 4, 0)
            || (server.mysql(8, 0, 29) && method == Self::Definition && !is_mixed);
        let has_special_index = old.indexes.iter().any(is_special);
        let is_compressed = old.options.row_format.as_deref() == Some("COMPRESSED");
        let is_instant = has_instant_columns && !has_special_index && !is_compressed;
        if adds_or_drops_column && !is_instant {
            method = method.max(Self::Rebuild);
        }

        let is_innodb = old.options.engine.as_deref() == Some("InnoDB");
        let loses_primary_key = old.primary_key.is_some() && new.primary_key.is_none();
        // A table with a full-text or spatial index can't be rebuilt while writes continue.
        let rebuild_blocks = method == Self::Rebuild && has_special_index;
        if !is_innodb || loses_primary_key || rebuild_blocks { Self::Copy } else { method }
    }

    /// Returns the method that one change needs by itself.
    fn of_change(change: &Change, [old, new]: [&Table; 2], server: &Server) -> Self {
        let unless_safe =
            |method| if change.risk == Risk::Safe { Self::Definition } else { method };
        match change.object() {
            Object::Column(name) => Self::of_column(change, name, [old, new], server),
            Object::ForeignKey(_) => Self::Definition,
            Object::Index(name) if !new.index(name).is_some_and(is_special) => {
                unless_safe(Self::Scan)
            }
            Object::RowFormat => unless_safe(Self::Rebuild),
            Object::Table
            | Object::PrimaryKey
            | Object::Index(_)
            | Object::FullText
            | Object::Check(_)
            | Object::Exclusion(_)
            | Object::Engine
            | Object::Charset
            | Object::Option
            | Object::Comment(_)
            | Object::Partitions
            | Object::Parent
            | Object::Placement
            | Object::Schema(_)
            | Object::Type(_)
            | Object::Sequence(_)
            | Object::Rows
            | Object::Columns
            | Object::Constraints
            | Object::Attached(_) => unless_safe(Self::Copy),
        }
    }

    fn of_column(change: &Change, name: &str, [old, new]: [&Table; 2], server: &Server) -> Self {
        // Whether a dropped or added column needs a rebuild depends on the whole statement.
        let Some(after) = new.column(name) else { return Self::Definition };
        let former = after.renamed_from.as_ref().and_then(|name| old.column(name));
        let is_added = change.sign() == Sign::Add;
        let before = if is_added { None } else { old.column(name).or(former) };
        let Some(before) = before else {
            return if is_computed(after, server) { Self::Copy } else { Self::Definition };
        };

        let keeps_values = before.ty == after.ty
            && before.collation == after.collation
            && before.generated == after.generated
            && before.srid == after.srid;
        match change.risk {
            _ if before.auto_increment != after.auto_increment => Self::Copy,
            Risk::Safe => Self::Definition,
            Risk::Rebuild if keeps_values => Self::Rebuild,
            Risk::MayFail if keeps_values && before.nullable != after.nullable => Self::Rebuild,
            Risk::Rebuild | Risk::MayFail | Risk::LosesData => Self::Copy,
        }
    }
}

fn changes_type(column: &str, old: &Table, new: &Table) -> bool {
    match (old.column(column), new.column(column)) {
        (Some(before), Some(after)) => before.ty != after.ty,
        _ => false,
    }
}

fn is_special(index: &Index) -> bool {
    matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial)
}

/// Whether each row needs a stored value of its own.
fn is_computed(column: &Column, server: &Server) -> bool {
    column.auto_increment
        || column.generated.as_ref().is_some_and(|generated| generated.stored)
        || column
            .default
            .iter()
            .any(|value| default_sql(value, &column.ty, server).starts_with('('))
}
