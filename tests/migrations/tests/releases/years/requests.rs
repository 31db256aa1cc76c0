//! The writes of the live versions. They heed the cautions of `doudou diff`, so none may fail.

use doudou_schema::Kind;
use doudou_schema::release::compare;

use super::model::{Build, Row, Year};
use super::probes::Probe;
use super::structs::{Field, Value};

impl Build {
    pub(super) fn insert(&self, id: i64, row: &Row) -> String {
        let mut names = "id".to_owned();
        let mut values = id.to_string();
        for (name, value) in self.literals(row) {
            names += &format!(", {name}");
            values += &format!(", {value}");
        }
        format!("INSERT INTO {} ({names}) VALUES ({values})", self.structs.table)
    }

    pub(super) fn update(&self, id: i64, row: &Row) -> String {
        let set = self.literals(row).map(|(name, value)| format!("{name} = {value}"));
        format!(
            "UPDATE {} SET {} WHERE id = {id}",
            self.structs.table,
            set.collect::<Vec<_>>().join(", ")
        )
    }

    fn upsert(&self, kind: Kind, id: i64, row: &Row) -> String {
        let set = self.literals(row).map(|(name, _)| match kind {
            Kind::MySql => format!("{name} = VALUES({name})"),
            _ => format!("{name} = excluded.{name}"),
        });
        let clause = match kind {
            Kind::MySql => "ON DUPLICATE KEY UPDATE",
            _ => "ON CONFLICT (id) DO UPDATE SET",
        };
        format!("{} {clause} {}", self.insert(id, row), set.collect::<Vec<_>>().join(", "))
    }

    pub(super) fn delete(&self, id: i64) -> String {
        format!("DELETE FROM {} WHERE id = {id}", self.structs.table)
    }

    fn literals(&self, row: &Row) -> impl Iterator<Item = (&str, String)> {
        let fields = self.structs.written();
        fields.filter_map(|field| {
            Some((&*field.name, field.literal(row.get(&field.fact)?.as_deref())))
        })
    }
}

impl Year {
    /// Lets each live version write and probe once, and then read.
    pub(super) fn serve(&mut self) {
        self.read();
        for build in self.live.clone() {
            self.write(&build);
            self.probe(&build);
        }
        self.read();
    }

    /// Returns a row that meets every constraint.
    pub(super) fn ordinary_row(&mut self, build: &Build) -> Row {
        let fields = build.structs.written();
        fields.map(|field| (field.fact, Some(field.ordinary(self.dice.serial())))).collect()
    }

    /// Returns a value that all versions can read, including one that is starting.
    fn value(&mut self, field: &Field) -> Value {
        let serial = self.dice.serial();
        let is_converted = self.forms(field.fact).any(Field::is_converted);
        let value = match self.dice.below(8) {
            0 | 1 => None,
            2 if field.is_wide && !is_converted => field.wide(serial),
            3 | 4 if !self.forms(field.fact).any(Field::is_unique) => field.default.clone(),
            _ => Some(field.ordinary(serial)),
        };
        // `down` writes to the old column until the command has dropped it.
        let readers = if is_converted { &self.builds } else { &self.live };
        let readers = readers.iter().chain(self.builds.last());
        let mut forms = readers.filter_map(|build| build.structs.field(field.fact));
        if forms.all(|form| form.reads(value.as_deref())) {
            value
        } else {
            Some(field.ordinary(serial))
        }
    }

    pub(super) fn write(&mut self, build: &Build) {
        let mut row: Row =
            build.structs.written().map(|field| (field.fact, self.value(field))).collect();
        let ids: Vec<_> = self.rows.keys().copied().collect();
        let is_new = ids.len() < 3 || row.is_empty() || self.dice.one_in(3);
        let id = if is_new { self.dice.serial() } else { self.dice.pick(&ids) };
        let sql = match self.dice.below(4) {
            _ if is_new => {
                let mut stated = row.clone();
                stated.retain(|fact, value| {
                    let field = build.structs.field(*fact).unwrap();
                    *value != field.default || !self.is_promised(build, field, Probe::Default)
                });
                build.insert(id, &stated)
            }
            _ if ids.len() > 5 => {
                self.rows.remove(&id);
                return self.database.run(&build.delete(id));
            }
            0 => build.upsert(self.database.kind, id, &row),
            1 => build.update(id, &row),
            _ => {
                row = [self.dice.pick(&row.into_iter().collect::<Vec<_>>())].into();
                build.update(id, &row)
            }
        };
        self.story.push(format!("        {}: {sql}", build.name));
        match self.database.try_run(&sql) {
            Ok(()) => self.rows.entry(id).or_default().extend(row),
            Err(error) if self.is_cautioned(build, &error) => {
                return self.count("cautioned failures", 1);
            }
            Err(error) => panic!("a write of {} fails: {error}", build.name),
        }
        self.count("writes", 1);
    }

    /// Whether `doudou diff` has warned of an error: a duplicate in a column that the writer lacks.
    pub(super) fn is_cautioned(&self, writer: &Build, error: &str) -> bool {
        let warns = |other: &Build| {
            let differences = compare(self.database.kind, &writer.tables, "", &other.tables);
            let lacking =
                other.structs.written().filter(|field| writer.structs.field(field.fact).is_none());
            lacking.map(|field| format!("unique index ({})", field.name)).any(|index| {
                differences
                    .iter()
                    .any(|found| found.change.contains(&index) && found.caution.is_some())
            })
        };
        ["duplicate ", "Duplicate ", "UNIQUE "].iter().any(|word| error.contains(word))
            && self.builds.iter().any(|other| other.major > writer.major && warns(other))
    }
}
