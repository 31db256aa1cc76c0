//! Describes indexes and constraints.

use super::Describe;
use crate::declared::{self, Action, Deferral, IndexKey, IndexKind, IndexPart, Nulls, names};
use crate::postgres::diff::compare::inherited_name;
use crate::postgres::model::{
    Check, ForeignKey, Index, Part, PartKey, Placement, Role, Table, write,
};
use crate::postgres::names::{Key, LEFTOVER, clip, range_check};
use crate::postgres::types::column_type;
use crate::postgres::{expression, search};

fn part(part: &Part) -> IndexPart {
    let key = match &part.key {
        PartKey::Column(name) => IndexKey::Column(name.clone()),
        PartKey::Expression(sql) => IndexKey::Expression(sql.text.clone()),
    };
    // The place of `NULL` is stated only if it isn't the default for the direction.
    let nulls = match (part.nulls_first, part.descending) {
        (true, false) => Some(Nulls::First),
        (false, true) => Some(Nulls::Last),
        _ => None,
    };
    IndexPart {
        collation: part.collation.clone(),
        ops: part.ops.as_ref().map(|ops| ops.text.clone()),
        descending: part.descending,
        nulls,
        ..IndexPart::new(key)
    }
}

/// The existing keys of a table that are yet to be described.
///
/// Each `claim_` method takes the name of a declared key. It returns whether the declaration is still
/// right, and removes the existing key that it describes. A key that PostgreSQL has no use for is
/// missing from `wanted`, and stays in the struct.
struct Undescribed<'a> {
    indexes: Vec<&'a Index>,
    foreign_keys: Vec<&'a ForeignKey>,
    checks: Vec<&'a Check>,
}

impl Undescribed<'_> {
    fn claim_index(&mut self, wanted: &Table, name: &str) -> bool {
        let Some(new) = wanted.indexes.iter().find(|index| index.name == name) else { return true };
        take(&mut self.indexes, |old| {
            old.name == name && new.is_like(old) && new.comment == old.comment
        })
    }

    fn claim_foreign_key(&mut self, wanted: &Table, name: &str) -> bool {
        let Some(new) = wanted.foreign_keys.iter().find(|key| key.name == name) else {
            return true;
        };
        take(&mut self.foreign_keys, |old| {
            old.name == name && new.reference == old.reference && (old.is_valid || !new.is_valid)
        })
    }

    fn claim_check(&mut self, wanted: &Table, name: &str) -> bool {
        let Some(new) = wanted.checks.iter().find(|check| check.name == name) else { return true };
        take(&mut self.checks, |old| {
            old.name == name && new.is_like(old) && (old.is_valid || !new.is_valid)
        })
    }

    /// Unlike other keys, an exclusion is always in `wanted`.
    fn claim_exclusion(&mut self, wanted: &Table, name: &str) -> bool {
        let Some(new) = wanted.indexes.iter().find(|index| index.name == name) else {
            return false;
        };
        take(&mut self.indexes, |old| old.name == name && new.is_like(old))
    }
}

impl Describe<'_> {
    /// Adds the table's indexes and constraints to `described`, which has its columns already.
    /// Those that the struct declares correctly come first, in its spelling.
    pub(super) fn keys(&self, described: &mut declared::Table) {
        let mut remaining = self.keys_to_describe(described);
        self.keep_declared_keys(described, &mut remaining);

        for index in remaining.indexes {
            if index.role == Role::Exclusion {
                let name = index.name.clone();
                let definition = write::exclusion(&index.shape);
                described.exclusions.push(declared::Exclusion { name, definition });
            } else {
                add_index(described, self.index(index, described));
            }
        }

        for key in remaining.foreign_keys {
            described.foreign_keys.push(self.foreign_key(key));
        }
        self.omit_keys_without_tenant(described);

        let has_fields = !described.columns.is_empty();
        for check in remaining.checks {
            described.checks.push(self.check(check, has_fields));
        }
        // The table's own checks come first, and then those of its fields in their order.
        let position =
            |name: &String| described.columns.iter().position(|column| column.name == *name);
        described.checks.sort_by_key(|check| check.column.as_ref().and_then(position));
    }

    /// Returns the existing keys, without leftovers and those that a sync creates unasked.
    fn keys_to_describe(&self, described: &declared::Table) -> Undescribed<'_> {
        let table = self.table;
        let mut checks: Vec<_> =
            table.checks.iter().filter(|check| !check.name.starts_with(LEFTOVER)).collect();
        for column in &described.columns {
            let implies_range_check = column_type(described, column).least.is_some();
            if implies_range_check {
                let name = range_check(&table.name.name, clip(&column.name));
                checks.retain(|check| check.name != name);
            }
        }

        Undescribed {
            indexes: table.indexes.iter().filter(|index| self.is_own(index)).collect(),
            foreign_keys: table.foreign_keys.iter().collect(),
            checks,
        }
    }

    /// Copies each key of the struct that is still right to `described`.
    fn keep_declared_keys(&self, described: &mut declared::Table, remaining: &mut Undescribed<'_>) {
        let Some((declared, wanted)) = self.stated else { return };
        let names = &self.compared.key_names[&self.table.name];

        for (key, name) in Key::all(declared).zip(names) {
            match key {
                Key::Index(index) if remaining.claim_index(wanted, name) => {
                    add_index(described, index.clone());
                }
                Key::Foreign(key) if remaining.claim_foreign_key(wanted, name) => {
                    described.foreign_keys.push(key.clone());
                }
                Key::Check(check) if remaining.claim_check(wanted, name) => {
                    described.checks.push(check.clone());
                }
                _ => {}
            }
        }

        let exclusion_names = names.iter().skip(Key::all(declared).count());
        for (exclusion, name) in declared.exclusions.iter().zip(exclusion_names) {
            if remaining.claim_exclusion(wanted, name) {
                described.exclusions.push(exclusion.clone());
            }
        }
    }

    /// Removes each declared key of a sharded table whose form with the tenant doesn't exist. On
    /// shards, a reference exists only in that form.
    fn omit_keys_without_tenant(&self, described: &mut declared::Table) {
        let Some((declared, _)) = self.stated else { return };
        if self.shard_column().is_none() {
            return;
        }
        let mut missing = declared.foreign_keys.clone();
        missing.retain(|key| !described.foreign_keys.contains(key));
        described
            .foreign_keys
            .retain(|key| !missing.iter().any(|wider| declared.is_key_with_tenant(wider, key)));
    }

    /// Returns the tenant column, if a sync appends it to the unique keys of this table.
    fn shard_column(&self) -> Option<&String> {
        match &self.stated?.1.placement {
            Some(Placement::Sharded(column)) => Some(column),
            _ => None,
        }
    }

    /// Whether an index must be declared. A partition gets those of its parent anyway.
    fn is_own(&self, index: &Index) -> bool {
        let is_stated = self.stated.is_some_and(|(_, wanted)| {
            wanted.indexes.iter().any(|other| other.name == index.name && !other.is_inherited)
        });
        let is_implied =
            index.parent.is_some() && index.name == inherited_name(&self.table.name, index, 0).name;
        !index.name.starts_with(LEFTOVER) && (is_stated || !is_implied)
    }

    /// Whether `name` is the one that a sync gives `key` if the struct states none.
    fn is_conventional(&self, key: Key<'_>, name: &str) -> bool {
        key.conventional(&self.table.name.name, 0) == name
    }

    /// Describes an index that is no exclusion. `table` is the description so far.
    fn index(&self, index: &Index, table: &declared::Table) -> declared::Index {
        let shape = &index.shape;
        let mut described = declared::Index {
            kind: match index.role {
                Role::Primary => IndexKind::Primary,
                Role::Unique | Role::UniqueConstraint => IndexKind::Unique,
                Role::Plain | Role::Exclusion => IndexKind::Plain,
            },
            parts: shape.parts.iter().map(part).collect(),
            method: if shape.method == "btree" { None } else { Some(shape.method.clone()) },
            include: shape.include.clone(),
            condition: shape.condition.as_ref().map(|sql| sql.text.clone()),
            nulls_not_distinct: shape.nulls_not_distinct,
            is_constraint: index.role == Role::UniqueConstraint
                || shape.deferral != Deferral::Never,
            deferral: shape.deferral,
            comment: index.comment.clone(),
            ..declared::Index::default()
        };
        if !shape.parameters.is_empty() {
            described.options = Some(write::parameters(&shape.parameters));
        }
        // An index on expressions may be the form that a `fulltext` index has here.
        described = search::recognize(table, &described).unwrap_or(described);

        if described.kind == IndexKind::Unique
            && let Some(tenant) = self.shard_column()
        {
            // The name shows whether the struct of another version has declared the tenant.
            let mut shorter = described.clone();
            shorter.parts.pop_if(|part| part.key == IndexKey::Column(tenant.clone()));
            if self.is_conventional(Key::Index(&shorter), &index.name) {
                described = shorter;
            }
        }

        described.is_named = !self.is_conventional(Key::Index(&described), &index.name);
        described.name = match index.role {
            _ if described.is_named => index.name.clone(),
            Role::Primary => "PRIMARY".to_owned(),
            _ => names::index_name(described.columns()),
        };
        described
    }

    fn foreign_key(&self, key: &ForeignKey) -> declared::ForeignKey {
        let reference = &key.reference;
        // `NO ACTION` is the default, and needs no attribute.
        let stated = |action| if action == Action::NoAction { None } else { Some(action) };
        let mut described = declared::ForeignKey {
            name: key.name.clone(),
            is_named: true,
            columns: reference.columns.clone(),
            parent: reference.parent.declared(self.home),
            references: reference.references.clone(),
            on_delete: stated(reference.on_delete),
            on_delete_sets: reference.on_delete_sets.clone(),
            on_update: stated(reference.on_update),
            match_full: reference.match_full,
            deferral: reference.deferral,
            not_valid: !key.is_valid && reference.is_enforced,
            not_enforced: !reference.is_enforced,
            is_virtual: false,
        };
        if self.is_conventional(Key::Foreign(&described), &key.name) {
            described.is_named = false;
            described.name = names::foreign_key_name(
                &reference.columns,
                &reference.parent.name,
                &reference.references,
            );
        }
        described
    }

    /// Describes a check. It needs no name if a sync would choose the same one: for a check of one of
    /// the fields that it reads, or else for one of the table.
    fn check(&self, check: &Check, has_fields: bool) -> declared::Check {
        let described = declared::Check {
            name: None,
            expression: check.condition.text.clone(),
            column: None,
            not_valid: !check.is_valid && check.is_enforced,
            no_inherit: check.no_inherit,
            not_enforced: !check.is_enforced,
        };

        let can_be_on_field = has_fields && check.is_valid && !check.no_inherit;
        if can_be_on_field {
            for name in expression::columns(&described.expression) {
                if self.table.column(&name).is_none() {
                    continue;
                }
                let on_field = declared::Check { column: Some(name), ..described.clone() };
                if self.is_conventional(Key::Check(&on_field), &check.name) {
                    return on_field;
                }
            }
        }

        if self.is_conventional(Key::Check(&described), &check.name) {
            return described;
        }
        declared::Check { name: Some(check.name.clone()), ..described }
    }
}

/// Removes the first item that `accepts` holds for. Returns whether there was one.
fn take<T>(items: &mut Vec<&T>, accepts: impl Fn(&T) -> bool) -> bool {
    let Some(position) = items.iter().position(|item| accepts(item)) else { return false };
    items.remove(position);
    true
}

fn add_index(table: &mut declared::Table, index: declared::Index) {
    match index.kind {
        IndexKind::Primary => table.primary_key = Some(index),
        _ => table.indexes.push(index),
    }
}
