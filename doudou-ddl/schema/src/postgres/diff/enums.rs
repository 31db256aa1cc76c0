//! Creates and changes enum types.

use super::Diff;
use super::dependents::Needed;
use super::step::{Slot, Step};
use crate::Program;
use crate::declared::{Column, Type};
use crate::plan::{Change, Edit, Object};
use crate::postgres::model::Name;
use crate::postgres::names::{LEFTOVER, identifier, string};

/// Whether `longer` has all labels of `shorter`, in the same order.
fn includes(longer: &[String], shorter: &[String]) -> bool {
    // Each search continues after the previous match.
    let mut remaining = longer.iter();
    shorter.iter().all(|label| remaining.any(|other| other == label))
}

pub(super) fn label_list(labels: &[String]) -> String {
    labels.iter().map(|label| string(label)).collect::<Vec<_>>().join(", ")
}

/// Whether a field has the enum type `name`, or is a list of it. `home` is the connection's
/// namespace.
fn has_enum(field: &Column, name: &Name, home: &str) -> bool {
    let ty = if let Type::List(element) = &field.ty { element } else { &field.ty };
    let Type::Enum { name: declared, .. } = ty else { return false };
    Name::of(declared, home) == *name
}

impl<'a> Diff<'a> {
    /// Creates the missing enum types, and gives the existing ones their wanted labels.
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
            !field.renamed_labels.is_empty() && has_enum(field, name, &self.compared.home)
        });
        let Some(field) = field else { return labels };

        for (old, new) in field.pending_labels(stored) {
            // A type can't have a label twice.
            if labels.contains(new) {
                continue;
            }
            for label in &mut labels {
                if *label == *old {
                    label.clone_from(new);
                }
            }

            let sql = format!("ALTER TYPE {name} RENAME VALUE {} TO {}", string(old), string(new));
            let renamed =
                self.type_change(name, Edit::Relabel { from: old.clone(), to: new.clone() });
            self.add_on_type(name, Step::new(Slot::Labels, sql, [renamed]));
            self.unsettled_enums.insert(name);
        }
        labels
    }

    fn type_change(&self, name: &Name, edit: Edit) -> Change {
        Change::new(Object::Type(&self.label(name)), edit)
    }

    /// Adds a step on an enum type, which locks no table.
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
        let added = self.type_change(name, Edit::Add(label_list(labels)));
        self.add_on_type(name, Step::new(Slot::Types, sql, [added]));
    }

    /// Adds each of `labels` that `old` lacks: before the next existing label, or else at the end.
    fn add_labels(&mut self, name: &Name, labels: &[String], old: &[String]) {
        for (at, label) in labels.iter().enumerate() {
            if old.contains(label) {
                continue;
            }

            let place = match labels[at..].iter().find(|later| old.contains(later)) {
                Some(next) => format!(" BEFORE {}", string(next)),
                None => String::new(),
            };
            let sql = format!("ALTER TYPE {name} ADD VALUE {}{place}", string(label));
            let added = self.type_change(name, Edit::set(format!("new label {}", string(label))));
            self.add_on_type(name, Step::new(Slot::Labels, sql, [added]));
        }
    }

    /// Replaces an enum with a new type of the same name, because labels can't be removed or moved.
    /// The plan for each table converts its columns.
    fn replace_enum(&mut self, name: &'a Name, labels: &[String], old: &[String]) {
        let spare = name.beside(&format!("{LEFTOVER}type_{}", self.replaced_enums.len()));
        self.replaced_enums.insert(name);

        // The old type frees its name, and stays until its columns are converted.
        let replaced = self.type_change(name, Edit::replace(label_list(old), label_list(labels)));
        let replaced =
            self.refusal_by_dependents(&replaced, Needed::Enum(name)).unwrap_or(replaced);
        let sql = format!("ALTER TYPE {name} RENAME TO {}", identifier(&spare.name));
        self.add_on_type(name, Step::new(Slot::Types, sql, [replaced]));

        self.create_enum(name, labels);

        let dropped = self.type_change(name, Edit::Drop("the previous version".into()));
        self.add_on_type(name, Step::new(Slot::DropTypes, format!("DROP TYPE {spare}"), [dropped]));
    }

    /// Moves new labels into the main transaction, unless one of its statements may use them. The
    /// server accepts a new label only after its commit.
    pub(super) fn join_unused_labels(&mut self) {
        let mut other_steps = self.steps.iter().filter(|step| step.slot != Slot::Labels);
        if other_steps.any(|step| self.may_use_new_label(&step.statement.sql)) {
            return;
        }
        for step in &mut self.steps {
            if step.slot == Slot::Labels {
                step.slot = Slot::Types;
            }
        }
    }

    /// Whether SQL contains a label that an existing type gains, or the name of such a type.
    fn may_use_new_label(&self, sql: &str) -> bool {
        for (name, labels) in &self.compared.enums {
            // The labels of a new or replaced type can be used at once.
            let Some(stored) = self.compared.catalog.enums.get(name) else { continue };
            if self.replaced_enums.contains(name) {
                continue;
            }

            for label in labels.iter().filter(|label| !stored.contains(label)) {
                if sql.contains(&label.replace('\'', "''")) || sql.contains(&name.to_string()) {
                    return true;
                }
            }
        }
        false
    }
}
