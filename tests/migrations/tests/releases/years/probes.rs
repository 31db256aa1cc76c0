//! Statements whose effect depends on an attribute. Their rows are deleted at once.
//!
//! Once the table acts as a version's field says, it must do so as long as that version lives.
//! Until then it may act as an earlier version says, but never as a later one. The exception is a
//! constraint: it holds as soon as a version declares it, and then rejects older versions' rows too.

use std::collections::BTreeSet;

use doudou_schema::Kind;

use super::model::{Build, Year};
use super::structs::{Field, Type, UNFILLABLE};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Probe {
    Default,
    Null,
    Wide,
    Duplicate,
    BelowCheck,
    Orphan,
    OtherCase,
    DeleteOwner,
    Generated,
}

#[derive(Debug, PartialEq)]
enum Effect {
    /// The row has the value that was written.
    Stored,
    Rejected,
    NotFound,
    /// The row has this other value.
    Became(Option<String>),
}

impl Probe {
    const ALL: [Self; 9] = [
        Self::Default,
        Self::Null,
        Self::Wide,
        Self::Duplicate,
        Self::BelowCheck,
        Self::Orphan,
        Self::OtherCase,
        Self::DeleteOwner,
        Self::Generated,
    ];

    /// Returns the effect that a field declares, or `None` if its version has no such statement.
    fn effect(self, kind: Kind, field: &Field) -> Option<Effect> {
        let rejected_if = |rejects| if rejects { Effect::Rejected } else { Effect::Stored };
        Some(match (self, field.ty) {
            (Self::Generated, Type::Generated(term)) => Effect::Became(Some(term.to_string())),
            (_, Type::Generated(_)) => return None,
            // The ORM writes the default of a filled or renamed field itself.
            (Self::Default, _) if field.fill.is_none() && field.former_names.is_empty() => {
                Effect::Became(Some(field.default.clone()?))
            }
            (Self::Null, _) if field.is_optional => Effect::Stored,
            (Self::Wide, Type::Number | Type::Text | Type::Enum) if field.is_wide => Effect::Stored,
            (Self::Duplicate, Type::Number | Type::Text | Type::Digits) => {
                rejected_if(field.is_unique())
            }
            (Self::BelowCheck, Type::Number) => rejected_if(field.has_check),
            (Self::Orphan, Type::Owner) => rejected_if(field.on_delete.is_some()),
            (Self::OtherCase, Type::Text) => {
                if field.ignores_case && kind != Kind::Postgres {
                    Effect::Stored
                } else {
                    Effect::NotFound
                }
            }
            (Self::DeleteOwner, Type::Owner) => match field.on_delete {
                Some("cascade") => Effect::NotFound,
                Some("set null") => Effect::Became(None),
                action => rejected_if(action.is_some()),
            },
            _ => return None,
        })
    }
}

impl Year {
    pub(super) fn is_promised(&self, build: &Build, field: &Field, probe: Probe) -> bool {
        self.promises.contains(&(build.serial, field.fact, probe))
    }

    fn probes<'a>(&self, build: &'a Build) -> Vec<(&'a Field, Probe)> {
        let all =
            build.structs.fields.iter().flat_map(|field| Probe::ALL.map(|probe| (field, probe)));
        all.filter(|(field, probe)| probe.effect(self.database.kind, field).is_some()).collect()
    }

    /// Notes the attributes that hold for a version from now on: those that it shares with `base`.
    /// Without a base, all hold.
    pub(super) fn promise(&mut self, build: &Build, base: Option<&Build>) {
        let kind = self.database.kind;
        for (field, probe) in self.probes(build) {
            let is_inherited = base.is_none_or(|base| {
                base.structs.field(field.fact).is_some_and(|old| {
                    self.is_promised(base, old, probe)
                        && probe.effect(kind, old) == probe.effect(kind, field)
                })
            });
            if is_inherited {
                self.promises.insert((build.serial, field.fact, probe));
            }
        }
    }

    /// Asserts that a version which has just started can't store a row that its structs forbid, and
    /// notes that this stays so.
    pub(super) fn probe_constraints(&mut self, build: &Build) {
        let kind = self.database.kind;
        for (field, probe) in self.probes(build) {
            let is_constraint =
                matches!(probe, Probe::Duplicate | Probe::BelowCheck | Probe::Orphan)
                    && probe.effect(kind, field) == Some(Effect::Rejected);
            if is_constraint && !self.may_wait(build, field, probe) {
                self.promises.insert((build.serial, field.fact, probe));
                self.run_probe(build, field, probe);
                self.count("constraints that hold at once", 1);
            }
        }
    }

    /// Whether the constraint that `probe` violates may wait: its column is being filled or renamed,
    /// or an earlier version has declared it and run without it.
    fn may_wait(&self, build: &Build, field: &Field, probe: Probe) -> bool {
        self.builds.iter().filter(|other| other.serial != build.serial).any(|other| {
            let Some(form) = other.structs.field(field.fact) else {
                // A default fills the column in this version's rows.
                let has_default = field.default.is_some() && probe != Probe::BelowCheck;
                let is_required = !field.is_optional && field.default.is_none();
                return field.fill.is_some() || has_default || is_required;
            };
            let is_inherited = probe.effect(self.database.kind, form) == Some(Effect::Rejected)
                && !self.is_promised(other, form, probe);
            let is_filled = form.fill.is_some() || field.fill.is_some();
            let has_other_default = form.default.is_some() && form.default != field.default;
            let is_narrowed = probe == Probe::Orphan && form.is_wide && !field.is_wide;
            is_inherited || is_filled || has_other_default || is_narrowed || form.name != field.name
        })
    }

    /// Whether some row violates a type or a constraint of a version.
    pub(super) fn has_violating_rows(&self, build: &Build) -> bool {
        let is_violated = |field: &Field| {
            // A new column gives the stored rows its default.
            let default = field.default.as_deref().filter(|_| field.fill.is_none());
            let mut values = self
                .rows
                .values()
                .filter_map(|row| row.get(&field.fact).map_or(default, Option::as_deref));
            let mut seen = BTreeSet::new();
            values.any(|value| {
                !field.reads(Some(value))
                    || field.is_unique() && !seen.insert(value)
                    || field.on_delete.is_some() && value == "0"
                    || !field.is_wide && value.len() > 20
            })
        };
        build.structs.written().any(is_violated)
    }

    /// Runs a random probe as a version.
    pub(super) fn probe(&mut self, build: &Build) {
        let probes = self.probes(build);
        if probes.is_empty() {
            return;
        }
        let (field, probe) = self.dice.pick(&probes);
        self.run_probe(build, field, probe);
    }

    fn run_probe(&mut self, build: &Build, field: &Field, probe: Probe) {
        let kind = self.database.kind;
        let is_promised = self.is_promised(build, field, probe);
        if probe == Probe::Default && !is_promised {
            return;
        }
        let id = self.dice.serial();
        let mut allowed: Vec<_> = probe.effect(kind, field).into_iter().collect();
        if !is_promised {
            for earlier in self.builds.iter().filter(|other| other.serial < build.serial) {
                let form = earlier.structs.field(field.fact);
                allowed.extend(form.map_or(Some(Effect::Stored), |form| probe.effect(kind, form)));
            }
        }
        let repeats_default =
            self.rows.values().any(|row| row.get(&field.fact) == Some(&field.default));
        for form in self.forms(field.fact) {
            allowed.extend(match probe {
                Probe::Duplicate if form.is_unique() => Some(Effect::Rejected),
                Probe::BelowCheck if form.has_check => Some(Effect::Rejected),
                Probe::Orphan if form.on_delete.is_some() => Some(Effect::Rejected),
                // A foreign key rejects the deletion until it gets its action.
                Probe::DeleteOwner
                    if form.on_delete.is_some() && (field.on_delete.is_none() || !is_promised) =>
                {
                    Some(Effect::Rejected)
                }
                Probe::Default if form.is_unique() && repeats_default => Some(Effect::Rejected),
                // The other column of a conversion may not hold the value.
                Probe::Null | Probe::Wide if form.is_converted() => Some(Effect::Rejected),
                Probe::Null => form.filled(id).map(|value| Effect::Became(Some(value))),
                _ => None,
            });
            // Just before its trigger ends, the old column gets the default 0, which fills a `NULL`.
            if probe == Probe::Null && form.is_converted() {
                allowed.push(Effect::Became(Some("0".to_owned())));
            }
        }
        let result = self.try_probe(build, field, probe, id);
        self.database.run(&format!("{} OR id = -{id}", build.delete(id)));
        let is_right = match &result {
            Ok(effect) => allowed.contains(effect),
            Err(error) => allowed.contains(&Effect::Rejected) || self.is_cautioned(build, error),
        };
        assert!(
            is_right,
            "the probe {probe:?} of {} on {} gives {result:?}, instead of {allowed:?}",
            build.name, field.name
        );
        self.count("probes", 1);
    }

    fn try_probe(
        &mut self,
        build: &Build,
        field: &Field,
        probe: Probe,
        id: i64,
    ) -> Result<Effect, String> {
        let value = match probe {
            Probe::Null => None,
            Probe::Wide => field.wide(id),
            Probe::BelowCheck | Probe::Orphan => Some("-1000000".to_owned()),
            Probe::DeleteOwner => {
                self.database.run(&format!("INSERT INTO owner (id) VALUES ({id})"));
                Some(id.to_string())
            }
            Probe::Default | Probe::Generated => Some("unwritten".to_owned()),
            Probe::Duplicate | Probe::OtherCase => Some(field.ordinary(id)),
        };
        for id in [id].into_iter().chain((probe == Probe::Duplicate).then_some(-id)) {
            let mut row = self.ordinary_row(build);
            row.remove(&field.fact);
            row.extend((probe != Probe::Default).then(|| (field.fact, value.clone())));
            self.database.try_run(&build.insert(id, &row))?;
        }
        let mut column = field.name.clone();
        let mut from = format!("{} WHERE id = {id}", build.structs.table);
        match probe {
            Probe::DeleteOwner => {
                self.database.try_run(&format!("DELETE FROM owner WHERE id = {id}"))?;
            }
            Probe::OtherCase => from += &format!(" AND {column} = 'T{id}'"),
            Probe::Generated => column += " - id",
            _ => {}
        }
        Ok(match self.database.select(&[&column], &from).first().map(|row| field.decode(&row[0])) {
            None => Effect::NotFound,
            Some(found) if found == value => Effect::Stored,
            Some(found) => Effect::Became(found),
        })
    }

    /// Inserts a row for which fills give `NULL`. That must fail, or leave a row that all can read.
    pub(super) fn probe_fills(&mut self) {
        let writer = self.dice.pick(&self.live);
        let row = self.ordinary_row(&writer);
        if self.database.try_run(&writer.insert(UNFILLABLE, &row)).is_err() {
            return;
        }
        for Build { name, structs, .. } in self.live.iter().map(|build| &**build) {
            for field in structs
                .written()
                .filter(|field| !field.is_optional && !row.contains_key(&field.fact))
            {
                let nulls = format!("{} WHERE {} IS NULL", structs.table, field.name);
                assert!(
                    !self.database.has_rows(&nulls),
                    "{} leaves NULL for {name}: {nulls}",
                    writer.name
                );
            }
        }
        self.database.run(&writer.delete(UNFILLABLE));
    }
}
