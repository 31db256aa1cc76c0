//! Creates and changes enum types.

use super::Diff;
use super::dependents::Needed;
use super::step::{Slot, Step};
use crate::Program;
use crate::declared::Type;
use crate::plan::{Change, Edit, Object};
use crate::postgres::model::Name;
use crate::postgres::names::{LEFTOVER, identifier, string};

/// Whether `all` has the labels of `some`, in the same order.
fn includes(all: &[String], some: &[String]) -> bool {
    let mut all = all.iter();
    some.iter().all(|label| all.any(|other| other == label))
}

pub(super) fn label_list(labels: &[String]) -> String {
    labels.iter().map(|label| string(label)).collect::<Vec<_>>().join(", ")
}

impl<'a> Diff<'a> {
    pub(super) fn plan_enums(&mut self) {
        for (name, labels) in &self.compared.enums {
            let stored = self.compared.catalog.enums.get(name);
            match &stored.map(|stored| self.rename_labels(name, stored)) {
                Some(old) if old == labels => continue,
                Some(old) if includes(labels, old) => self.add_labels(name, labels, old),
                // The previous version of a service must start beside the next one.
                Some(old) if self.options.keep_undeclared && includes(old, labels) => {
                    let reason = format!(
                        "the type has labels that its enum lacks; `{Program} sync` \
                         would remove them"
                    );
                    self.keep(name, reason);
                    continue;
                }
                Some(old) => self.replace_enum(name, labels, old),
                None => self.create_enum(name, labels),
            }
            self.unsettled_enums.insert(name);
        }
    }

    /// Renames the labels whose variants have `rename_from`, and returns all labels after that.
    fn rename_labels(&mut self, name: &'a Name, stored: &[String]) -> Vec<String> {
        let mut labels = stored.to_vec();
        let field = self.options.fields.values().find(|field| {
            let ty = if let Type::List(element) = &field.ty { element } else { &field.ty };
            let Type::Enum { name: own, .. } = ty else { return false };
            !field.renamed_labels.is_empty() && Name::of(own, &self.compared.home) == *name
        });
        for (old, new) in field.iter().flat_map(|field| field.pending_labels(stored)) {
            if labels.contains(new) {
                continue;
            }
            labels.iter_mut().filter(|label| *label == old).for_each(|label| label.clone_from(new));
            let sql = format!("ALTER TYPE {name} RENAME VALUE {} TO {}", string(old), string(new));
            let renamed = Change::new(
                Object::Type(&self.label(name)),
                Edit::Relabel { from: old.clone(), to: new.clone() },
            );
            self.add_on_type(name, Step::new(Slot::Labels, sql, [renamed]));
            self.unsettled_enums.insert(name);
        }
        labels
    }

    fn add_on_type(&mut self, name: &Name, mut step: Step) {
        // A plan is read table by table, so the type is listed with the first one that uses it.
        let mut tables = self.compared.pairs.iter().map(|pair| &pair.new);
        let user = tables.find(|table| {
            table.columns.iter().any(|column| column.ty.enumeration.as_ref() == Some(name))
        });
        step.statement.table = self.label(user.map_or(name, |table| &table.name));
        self.steps.push(step.unlocked());
    }

    fn create_enum(&mut self, name: &Name, labels: &[String]) {
        let sql = format!("CREATE TYPE {name} AS ENUM ({})", label_list(labels));
        let added = Change::new(Object::Type(&self.label(name)), Edit::Add(label_list(labels)));
        self.add_on_type(name, Step::new(Slot::Types, sql, [added]));
    }

    fn add_labels(&mut self, name: &Name, labels: &[String], old: &[String]) {
        for (at, label) in labels.iter().enumerate().filter(|(_, label)| !old.contains(label)) {
            let next = labels[at..].iter().find(|label| old.contains(label));
            let place = next.map(|next| format!(" BEFORE {}", string(next))).unwrap_or_default();
            let sql = format!("ALTER TYPE {name} ADD VALUE {}{place}", string(label));
            let added = Change::new(
                Object::Type(&self.label(name)),
                Edit::set(format!("new label {}", string(label))),
            );
            self.add_on_type(name, Step::new(Slot::Labels, sql, [added]));
        }
    }

    /// Labels can't be removed or moved, so all columns are converted to a new type.
    fn replace_enum(&mut self, name: &'a Name, labels: &[String], old: &[String]) {
        let spare = name.beside(&format!("{LEFTOVER}type_{}", self.replaced_enums.len()));
        self.replaced_enums.insert(name);
        let edit = Edit::replace(label_list(old), label_list(labels));
        let replaced = Change::new(Object::Type(&self.label(name)), edit);
        let replaced =
            self.refusal_by_dependents(&replaced, Needed::Enum(name)).unwrap_or(replaced);
        let sql = format!("ALTER TYPE {name} RENAME TO {}", identifier(&spare.name));
        self.add_on_type(name, Step::new(Slot::Types, sql, [replaced]));
        self.create_enum(name, labels);
        let dropped =
            Change::new(Object::Type(&self.label(name)), Edit::Drop("the previous version".into()));
        self.add_on_type(name, Step::new(Slot::DropTypes, format!("DROP TYPE {spare}"), [dropped]));
    }

    /// Moves new labels into the main transaction, unless one of its statements may use them.
    pub(super) fn join_unused_labels(&mut self) {
        let uses = |step: &Step, name: &Name, labels: &[String]| {
            let sql = &step.statement.sql;
            let old = self.compared.catalog.enums.get(name);
            let mut added =
                labels.iter().filter(|label| old.is_some_and(|old| !old.contains(label)));
            added.any(|label| {
                sql.contains(&label.replace('\'', "''")) || sql.contains(&name.to_string())
            })
        };
        let mut others = self.steps.iter().filter(|step| step.slot != Slot::Labels);
        let enums = || {
            self.compared
                .enums
                .iter()
                .filter(|enumeration| !self.replaced_enums.contains(enumeration.0))
        };
        if !others.any(|step| enums().any(|(name, labels)| uses(step, name, labels))) {
            let labels = self.steps.iter_mut().filter(|step| step.slot == Slot::Labels);
            labels.for_each(|step| step.slot = Slot::Types);
        }
    }
}
