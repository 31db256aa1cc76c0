//! Converts indexes and constraints.
//!
//! A foreign key gets no implicit index, so that structs which were written from a database
//! reproduce it exactly.

use super::Lower;
use crate::declared::{self, Action, Deferral, IndexKey, IndexKind, IndexPart, Nulls};
use crate::postgres::model::{
    Check, ForeignKey, Index, Name, Part, PartKey, Reference, Role, Shape, Sql, Table, read,
};
use crate::postgres::names::{Key, clip, identifier, range_check};
use crate::postgres::search;
use crate::postgres::types::{ColumnType, column_type};

fn clipped(names: &[String]) -> Vec<String> {
    names.iter().map(|name| clip(name).to_owned()).collect()
}

/// Returns the condition that keeps a column in the range of its field, if its type doesn't.
pub(crate) fn range_condition(column: &str, ty: &ColumnType) -> Option<String> {
    let name = identifier(column);
    let value = if ty.sql.ends_with("[]") { format!("ALL ({name})") } else { name };
    let mut condition = format!("{} <= {value}", ty.least?);
    if let Some(greatest) = ty.greatest {
        condition += &format!(" AND {greatest} >= {value}");
    }
    Some(condition)
}

impl Lower<'_> {
    /// Adds the declared keys and checks to `table`, and the checks for the ranges of its fields.
    ///
    /// `names` has one name for each of [`Key::all`], and then one for each exclusion.
    pub(super) fn keys(&mut self, table: &mut Table, names: Vec<String>) {
        let mut names = names.into_iter();
        for (key, name) in Key::all(self.table).zip(&mut names) {
            match key {
                Key::Index(index) => {
                    let index = self.index(index, name, table);
                    table.indexes.extend(index);
                }
                Key::Foreign(key) => table.foreign_keys.extend(self.foreign_key(key, name)),
                Key::Check(check) => table.checks.extend(self.check(check, name)),
            }
        }
        for (exclusion, name) in self.table.exclusions.iter().zip(names) {
            let shape = read::shape(self.clause(&exclusion.definition)).ok_or_else(|| {
                format!("exclusion `{name}`: write it as `USING gist (a WITH =, b WITH &&)`")
            });
            let shape = self.or_refuse(shape);
            table.indexes.push(Index { name, role: Role::Exclusion, shape, ..Index::default() });
        }
        table.checks.extend(self.table.columns.iter().filter_map(|column| self.range(column)));
    }

    /// Returns the check that keeps a column in the range of its field, if it needs one.
    fn range(&self, column: &declared::Column) -> Option<Check> {
        let condition = range_condition(&column.name, &column_type(self.table, column))?;
        Some(Check {
            name: range_check(&self.name.name, clip(&column.name)),
            condition: Sql::new(condition),
            is_valid: true,
            is_enforced: true,
            ..Check::default()
        })
    }

    /// Refuses `attribute` on servers before `version`.
    fn require(&mut self, version: u32, name: &str, attribute: &str) {
        if self.version < version {
            self.refuse(format!("`{name}`: `{attribute}` needs PostgreSQL {version} or later"));
        }
    }

    /// Whether a constraint is left out, because the server would have to enforce it.
    fn skips(&mut self, name: &str, not_enforced: bool) -> bool {
        let skips = not_enforced && self.version < 18;
        if skips {
            self.ignore(&format!("before version 18, `{name}` with `not_enforced`"));
        }
        skips
    }

    /// Converts an index. Returns `None` for a kind that PostgreSQL lacks.
    fn index(&mut self, declared: &declared::Index, name: String, table: &Table) -> Option<Index> {
        // Only a constraint can be deferred.
        let is_constraint = declared.is_constraint || declared.deferral != Deferral::Never;
        let role = match declared.kind {
            IndexKind::Primary => Role::Primary,
            IndexKind::Unique if is_constraint => Role::UniqueConstraint,
            IndexKind::Unique => Role::Unique,
            IndexKind::Plain => Role::Plain,
            IndexKind::Fulltext if let Some(plain) = search::lower(self.table, declared) => {
                return self.index(&plain, name, table);
            }
            IndexKind::Fulltext | IndexKind::Spatial => {
                self.ignore(&format!(
                    "the index `{}`, which is spatial or has no text,",
                    declared.name
                ));
                return None;
            }
        };
        self.report_index_properties(declared, &name, role);

        // Only a B-tree can be unique.
        let method = match declared.method.as_deref() {
            Some(method) if role == Role::Plain => method,
            _ => "btree",
        };
        let shape = Shape {
            method: self.clause(method).to_ascii_lowercase(),
            parts: declared.parts.iter().map(|part| self.part(part, role, table)).collect(),
            include: clipped(&declared.include),
            nulls_not_distinct: declared.nulls_not_distinct,
            parameters: read::parameters(self.clause(declared.options.as_deref().unwrap_or(""))),
            condition: declared.condition.as_ref().map(|sql| Sql::new(self.expression(sql))),
            deferral: declared.deferral,
        };

        let has_only_plain_columns = shape.expressions().next().is_none()
            && shape.parts.iter().all(|part| part.ops.is_none() && part.collation.is_none());
        if role.is_constraint() && !has_only_plain_columns {
            self.refuse(format!(
                "`{name}`: a constraint holds only whole columns: declare a `unique` index instead"
            ));
        }
        Some(Index { name, role, shape, comment: declared.comment.clone(), ..Index::default() })
    }

    /// Notes the properties of an index that have no effect, and refuses one that the server is too
    /// old for.
    fn report_index_properties(&mut self, declared: &declared::Index, name: &str, role: Role) {
        let has_prefix = declared.parts.iter().any(|part| part.prefix.is_some());
        let unused = [
            ("`invisible`", declared.invisible),
            ("`key_block_size`", declared.key_block_size.is_some()),
            ("the prefix", has_prefix && role == Role::Plain),
            ("`desc`", role.is_constraint() && declared.parts.iter().any(|part| part.descending)),
        ];
        for (property, is_stated) in unused {
            if is_stated {
                self.ignore(&format!("{property} of the index `{name}`"));
            }
        }
        if declared.nulls_not_distinct {
            self.require(15, name, "nulls_not_distinct");
        }
    }

    fn part(&mut self, declared: &IndexPart, role: Role, table: &Table) -> Part {
        let mut part = match (&declared.key, declared.prefix) {
            // In a unique index, a prefix decides which rows are duplicates, so it must be kept.
            (IndexKey::Column(name), Some(length)) if role.is_unique() => {
                read::index_part(&format!("substr({}, 1, {length})", identifier(name)))
            }
            (IndexKey::Column(name), _) => Part::new(PartKey::Column(clip(name).to_owned())),
            (IndexKey::Expression(sql), _) => {
                read::index_part(&format!("({})", self.expression(sql)))
            }
        };

        // The catalogue doesn't print a collation that is the column's own.
        let (IndexKey::Column(key) | IndexKey::Expression(key)) = &declared.key;
        let implied =
            table.column(key).map(|column| column.collation.as_deref().unwrap_or("default"));
        let collation = declared.collation.as_ref().and_then(|name| self.collation(name, key));
        part.collation = collation.filter(|name| Some(&**name) != implied);
        part.ops = declared.ops.as_ref().map(|sql| read::operator_class(self.clause(sql)));

        // A constraint can't state an order.
        if !role.is_constraint() {
            part.descending = declared.descending;
            part.nulls_first =
                declared.nulls.map_or(part.descending, |nulls| nulls == Nulls::First);
        }
        part
    }

    fn foreign_key(&mut self, key: &declared::ForeignKey, name: String) -> Option<ForeignKey> {
        if !key.on_delete_sets.is_empty() {
            self.require(15, &name, "on_delete_sets");
        }
        let mut reference = Reference {
            columns: clipped(&key.columns),
            parent: Name::of(&key.parent, self.home),
            references: clipped(&key.references),
            on_delete: key.on_delete.unwrap_or(Action::NoAction),
            on_delete_sets: clipped(&key.on_delete_sets),
            on_update: key.on_update.unwrap_or(Action::NoAction),
            match_full: key.match_full,
            deferral: key.deferral,
            is_enforced: !key.not_enforced,
        };
        self.follow_plain_key(key, &mut reference);
        if self.skips(&name, key.not_enforced) {
            return None;
        }
        let is_valid = !key.not_valid && !key.not_enforced;
        Some(ForeignKey { oid: 0, name, reference, is_valid, index: 0 })
    }

    /// Lets a key that adds the tenant to another one accept that key's `SET NULL` or `SET DEFAULT`.
    /// The server runs the two in the order of their creation, and this one could refuse first.
    fn follow_plain_key(&self, key: &declared::ForeignKey, reference: &mut Reference) {
        let Some((first, columns)) = key.columns.split_first() else { return };
        let begins_with_tenant = self.table.tenant().is_some_and(|tenant| tenant.name == *first);
        if key.on_delete.is_some() || !begins_with_tenant {
            return;
        }

        let plain = self
            .table
            .foreign_keys
            .iter()
            .find(|plain| plain.columns == columns && plain.parent == key.parent);
        match plain.and_then(|plain| plain.on_delete) {
            // The tenant must keep its value, so the action names the other columns.
            Some(action @ (Action::SetNull | Action::SetDefault)) if self.version >= 15 => {
                reference.on_delete = action;
                reference.on_delete_sets = clipped(columns);
            }
            // An older server can't name them, so this key is checked only at the commit.
            Some(Action::SetNull | Action::SetDefault) => {
                reference.deferral = Deferral::Deferred;
            }
            _ => {}
        }
    }

    fn check(&mut self, check: &declared::Check, name: String) -> Option<Check> {
        if self.skips(&name, check.not_enforced) {
            return None;
        }
        Some(Check {
            oid: 0,
            name,
            condition: Sql::new(self.expression(&check.expression)),
            is_valid: !check.not_valid && !check.not_enforced,
            no_inherit: check.no_inherit,
            is_enforced: !check.not_enforced,
        })
    }
}
