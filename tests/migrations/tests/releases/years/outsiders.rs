//! The objects that other people attach to a column. Each must work until its owner removes it.

use doudou_schema::Kind;

use super::model::{Build, Year};
use super::structs::{Field, Type, as_text};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Object {
    View,
    /// A trigger that copies the column of each new row to another table.
    Audit,
    /// A trigger that replaces one value of the column in new rows.
    Correction,
    /// A policy that shows only the rows with an even id.
    Policy,
    Grant,
}

#[derive(Clone)]
pub(super) struct Attachment {
    object: Object,
    field: Field,
}

/// The serial of the value that an [`Object::Correction`] replaces with the next one.
const MISTAKE: i64 = 900_000;

impl Year {
    /// Attaches an object to a column of the settled table.
    pub(super) fn attach(&mut self) {
        use Object::{Audit, Correction, Grant, Policy, View};
        let kind = self.database.kind;
        let head = self.head();
        let object = self.dice.pick(match kind {
            Kind::Postgres => &[View, Audit, Correction, Policy, Grant][..],
            Kind::MySql => &[View, Audit, Correction],
            Kind::Sqlite => &[View, Audit],
        });
        let field = self.dice.pick(&head.structs.fields);
        let is_suitable = match field.ty {
            Type::Generated(_) => false,
            Type::Enum | Type::Owner => object != Correction,
            _ => true,
        };
        if !is_suitable || self.attachments.iter().any(|other| other.object == object) {
            return;
        }
        let table = &head.structs.table;
        let column = &field.name;
        let trigger = |name: &str, time: &str, body: String| {
            let start = format!("CREATE TRIGGER {name} {time} INSERT ON {table} FOR EACH ROW");
            match kind {
                Kind::MySql => format!("{start} {body}"),
                Kind::Sqlite => format!("{start} BEGIN {body}; END"),
                Kind::Postgres => format!(
                    "CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS \
                     $$ BEGIN {body}; RETURN NEW; END $$\n{start} EXECUTE FUNCTION {name}()"
                ),
            }
        };
        let new = format!("NEW.{column}");
        let sql = match object {
            View => format!("CREATE VIEW their_view AS SELECT id, {column} FROM {table}"),
            Audit => {
                self.database.run("CREATE TABLE IF NOT EXISTS their_log (id bigint, seen text)");
                let insert =
                    format!("INSERT INTO their_log VALUES (NEW.id, {})", as_text(kind, &new));
                trigger("their_audit", "AFTER", insert)
            }
            Correction => {
                let [wrong, right] = [MISTAKE, MISTAKE + 1]
                    .map(|serial| field.literal(Some(&field.ordinary(serial))));
                let set = if kind == Kind::MySql { "SET " } else { "" };
                let body =
                    format!("{set}{new} = CASE WHEN {new} = {wrong} THEN {right} ELSE {new} END");
                trigger("their_correction", "BEFORE", body)
            }
            Policy => format!(
                "ALTER TABLE {table} ENABLE ROW LEVEL SECURITY\nCREATE POLICY their_policy ON {table} \
                 USING (id % 2 = 0 AND num_nulls({column}) < 2)"
            ),
            Grant => format!("GRANT SELECT ({column}) ON {table} TO pg_monitor"),
        };
        self.story.push(sql.clone());
        sql.lines().for_each(|statement| self.database.run(statement));
        self.attachments.push(Attachment { object, field });
        self.count("attachments", 1);
    }

    /// Removes all attached objects.
    pub(super) fn detach(&mut self) {
        self.story.push("the attached objects are removed".to_owned());
        let mut statements = self.database.drops("their_", "their_");
        if self.database.kind == Kind::Postgres {
            let drop = "'DROP POLICY their_policy ON ' || tablename";
            statements.extend(self.database.select(&[drop], "pg_policies").concat());
            statements.push("REVOKE ALL ON ALL TABLES IN SCHEMA public FROM pg_monitor".to_owned());
        }
        statements.iter().for_each(|sql| self.database.run(sql));
        self.attachments.clear();
    }

    /// Checks each attached object together with a random version.
    pub(super) fn check_attachments(&mut self) {
        for Attachment { object, field } in self.attachments.clone() {
            let build = self.dice.pick(&self.live);
            let is_used = build.structs.field(field.fact).is_some();
            match object {
                Object::Policy => self.database.run(&format!(
                    "DO $$ BEGIN SET LOCAL ROLE pg_read_all_data; \
                     ASSERT (SELECT count(*) FROM {}) = {}, 'the policy has no effect'; END $$",
                    build.structs.table,
                    self.rows.keys().filter(|id| *id % 2 == 0).count()
                )),
                Object::View if !is_used => assert!(self.database.has_rows("their_view")),
                _ if !is_used => {}
                Object::View => {
                    let field = Field { is_optional: true, is_wide: true, ..field };
                    self.compare("their_view", "their_view", &[&field]);
                }
                Object::Grant => {
                    let grants = "pg_attribute WHERE attrelid > 16383 AND NOT attisdropped \
                                  AND attacl::text LIKE '%pg_monitor%'";
                    assert!(self.database.has_rows(grants), "the grant is lost");
                }
                Object::Audit | Object::Correction => self.check_trigger(&build, object, &field),
            }
        }
    }

    fn check_trigger(&mut self, writer: &Build, object: Object, field: &Field) {
        let id = self.dice.serial();
        let mut row = self.ordinary_row(writer);
        if object == Object::Correction {
            row.insert(field.fact, Some(field.ordinary(MISTAKE)));
        }
        if let Err(error) = self.database.try_run(&writer.insert(id, &row)) {
            return assert!(
                self.is_cautioned(writer, &error),
                "a write of {} fails: {error}",
                writer.name
            );
        }
        if object == Object::Correction {
            row.insert(field.fact, Some(field.ordinary(MISTAKE + 1)));
        } else {
            let log = self.database.select(&["seen"], &format!("their_log WHERE id = {id}"));
            let seen: Vec<_> = log.iter().map(|entry| field.decode(&entry[0])).collect();
            assert!(
                seen == [row[&field.fact].clone()],
                "their_audit sees {seen:?} from {}",
                writer.name
            );
        }
        self.rows.insert(id, row);
        self.read();
        self.rows.remove(&id);
        self.database.run(&writer.delete(id));
    }
}
