//! Describes indexes and constraints.

use super::Describe;
use crate::declared::{self, Action, Deferral, IndexKey, IndexKind, IndexPart, Nulls, names};
use crate::postgres::diff::compare::inherited_name;
use crate::postgres::model::{Check, ForeignKey, Index, Part, PartKey, Placement, Role, write};
use crate::postgres::names::{Key, LEFTOVER, clip, range_check};
use crate::postgres::types::column_type;
use crate::postgres::{expression, search};

fn part(part: &Part) -> IndexPart {
    let nulls = if part.nulls_first { Nulls::First } else { Nulls::Last };
    IndexPart {
        collation: part.collation.clone(),
        ops: part.ops.as_ref().map(|ops| ops.text.clone()),
        descending: part.descending,
        nulls: (part.nulls_first != part.descending).then_some(nulls),
        ..IndexPart::new(match &part.key {
            PartKey::Column(name) => IndexKey::Column(name.clone()),
            PartKey::Expression(sql) => IndexKey::Expression(sql.text.clone()),
        })
    }
}

impl Describe<'_> {
    pub(super) fn keys(&self, described: &mut declared::Table) {
        let table = self.table;
        let mut indexes: Vec<_> = table.indexes.iter().filter(|index| self.is_own(index)).collect();
        let mut keys: Vec<_> = table.foreign_keys.iter().collect();
        let mut checks: Vec<_> =
            table.checks.iter().filter(|check| !check.name.starts_with(LEFTOVER)).collect();
        for column in
            described.columns.iter().filter(|column| column_type(described, column).least.is_some())
        {
            checks.retain(|check| check.name != range_check(&table.name.name, clip(&column.name)));
        }
        if let Some((declared, wanted)) = self.stated {
            // Keys that PostgreSQL has no use for are missing from `wanted`, and stay in the struct.
            let names = &self.compared.key_names[&table.name];
            for (key, name) in Key::all(declared).zip(names.iter().cloned()) {
                match key {
                    Key::Index(index) => {
                        let new = wanted.indexes.iter().find(|index| index.name == name);
                        let same = |new: &Index, old: &Index| {
                            new.is_like(old) && new.comment == old.comment
                        };
                        if new.is_none_or(|new| {
                            take(&mut indexes, |old| old.name == name && same(new, old))
                        }) {
                            add_index(described, index.clone());
                        }
                    }
                    Key::Foreign(key) => {
                        let new =
                            wanted.foreign_keys.iter().find(|foreign_key| foreign_key.name == name);
                        let same = |new: &ForeignKey, old: &ForeignKey| {
                            new.reference == old.reference && new.is_valid <= old.is_valid
                        };
                        if new.is_none_or(|new| {
                            take(&mut keys, |old| old.name == name && same(new, old))
                        }) {
                            described.foreign_keys.push(key.clone());
                        }
                    }
                    Key::Check(check) => {
                        let new = wanted.checks.iter().find(|check| check.name == name);
                        let same = |new: &Check, old: &Check| {
                            new.is_like(old) && new.is_valid <= old.is_valid
                        };
                        if new.is_none_or(|new| {
                            take(&mut checks, |old| old.name == name && same(new, old))
                        }) {
                            described.checks.push(check.clone());
                        }
                    }
                }
            }
            let names = names.iter().skip(Key::all(declared).count());
            for (exclusion, name) in declared.exclusions.iter().zip(names) {
                let new = wanted.indexes.iter().find(|index| index.name == *name);
                if new.is_some_and(|new| {
                    take(&mut indexes, |old| old.name == new.name && new.is_like(old))
                }) {
                    described.exclusions.push(exclusion.clone());
                }
            }
        }
        for index in indexes {
            if index.role == Role::Exclusion {
                let name = index.name.clone();
                let definition = write::exclusion(&index.shape);
                described.exclusions.push(declared::Exclusion { name, definition });
            } else {
                add_index(described, self.index(index, described));
            }
        }
        described.foreign_keys.extend(keys.into_iter().map(|key| self.foreign_key(key)));
        if let Some((declared, _)) = self.stated.filter(|_| self.shard_column().is_some()) {
            // On shards, a reference exists only in its form with the tenant.
            let mut missing = declared.foreign_keys.clone();
            missing.retain(|key| !described.foreign_keys.contains(key));
            described
                .foreign_keys
                .retain(|key| !missing.iter().any(|wider| declared.is_key_with_tenant(wider, key)));
        }
        let has_fields = !described.columns.is_empty();
        described.checks.extend(checks.into_iter().map(|check| self.check(check, has_fields)));
        let position =
            |name: &String| described.columns.iter().position(|column| column.name == *name);
        described.checks.sort_by_key(|check| check.column.as_ref().and_then(position));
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

    fn is_conventional(&self, key: Key<'_>, name: &str) -> bool {
        key.conventional(&self.table.name.name, 0) == name
    }

    fn index(&self, index: &Index, table: &declared::Table) -> declared::Index {
        let shape = &index.shape;
        let mut described = declared::Index {
            kind: match index.role {
                Role::Primary => IndexKind::Primary,
                Role::Unique | Role::UniqueConstraint => IndexKind::Unique,
                Role::Plain | Role::Exclusion => IndexKind::Plain,
            },
            parts: shape.parts.iter().map(part).collect(),
            method: (shape.method != "btree").then(|| shape.method.clone()),
            include: shape.include.clone(),
            condition: shape.condition.as_ref().map(|sql| sql.text.clone()),
            options: (!shape.parameters.is_empty()).then(|| write::parameters(&shape.parameters)),
            nulls_not_distinct: shape.nulls_not_distinct,
            is_constraint: index.role == Role::UniqueConstraint
                || shape.deferral != Deferral::Never,
            deferral: shape.deferral,
            comment: index.comment.clone(),
            ..declared::Index::default()
        };
        described = search::recognize(table, &described).unwrap_or(described);
        if let Some(tenant) = self.shard_column().filter(|_| described.kind == IndexKind::Unique) {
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
        let stated = |action| (action != Action::NoAction).then_some(action);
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

    fn check(&self, check: &Check, has_fields: bool) -> declared::Check {
        let described = declared::Check {
            name: None,
            expression: check.condition.text.clone(),
            column: None,
            not_valid: !check.is_valid && check.is_enforced,
            no_inherit: check.no_inherit,
            not_enforced: !check.is_enforced,
        };
        let is_plain = has_fields && check.is_valid && !check.no_inherit;
        let columns = expression::columns(&described.expression).into_iter();
        let fields = columns.filter(|name| is_plain && self.table.column(name).is_some()).map(Some);
        let mut places =
            fields.chain([None]).map(|column| declared::Check { column, ..described.clone() });
        let unnamed =
            places.find(|candidate| self.is_conventional(Key::Check(candidate), &check.name));
        unnamed.unwrap_or(declared::Check { name: Some(check.name.clone()), ..described })
    }
}

/// Removes the first item that `is` accepts. Returns whether there was one.
fn take<T>(items: &mut Vec<&T>, is: impl Fn(&T) -> bool) -> bool {
    items.iter().position(|item| is(item)).map(|at| items.remove(at)).is_some()
}

fn add_index(table: &mut declared::Table, index: declared::Index) {
    match index.kind {
        IndexKind::Primary => table.primary_key = Some(index),
        _ => table.indexes.push(index),
    }
}
