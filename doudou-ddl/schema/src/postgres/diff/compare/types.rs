//! Lets the server spell the declared types as its catalogue does.

use std::collections::{BTreeSet, HashMap};

use super::Compared;
use super::meanings::{explain, output};
use crate::plan::Refusal;
use crate::postgres::inspect::{self, queries};
use crate::postgres::model::{Type, read};
use crate::postgres::names::string;
use crate::postgres::session::{Fault, Row, Session};

impl Compared {
    /// Replaces the declared type of each wanted column with the server's description of it. A type
    /// that the server rejects becomes a refusal.
    pub(super) async fn resolve_types(&mut self, session: &mut Session) -> Result<(), Fault> {
        // The types of declared enums are complete already.
        let mut spellings = BTreeSet::new();
        for pair in &self.pairs {
            for column in &pair.new.columns {
                if column.ty.enumeration.is_none() {
                    spellings.insert(column.ty.sql.clone());
                }
            }
        }

        // Each type has two queries. A plan prints its modifiers, and the catalogue has the rest.
        let mut batch = Vec::new();
        for sql in &spellings {
            batch.push(explain(&format!("NULL::{sql}"), ""));
            batch.push(queries::types(&format!("({}::regtype)", string(sql))));
        }
        let results = session.try_all(&batch).await?;

        let mut types: HashMap<String, Result<Type, String>> = HashMap::new();
        for (sql, results) in spellings.into_iter().zip(results.chunks(2)) {
            let ty = match (&results[0], &results[1]) {
                (Ok(plan), Ok(rows)) => Ok(read_type(&sql, plan, rows)),
                // Another column's enum may be created by this plan.
                (Err(fault), _) | (_, Err(fault)) => {
                    self.wanted_enum(&sql).ok_or_else(|| fault.message.clone())
                }
            };
            types.insert(sql, ty);
        }

        for table in self.pairs.iter_mut().map(|pair| &mut pair.new) {
            for column in &mut table.columns {
                match types.get(&column.ty.sql) {
                    Some(Ok(ty)) => column.ty = ty.clone(),
                    Some(Err(message)) => self.refusals.push(Refusal {
                        table: table.name.label(&self.home),
                        message: format!("column `{}`: {message}", column.name),
                    }),
                    None => {}
                }
                // A struct may state one for MySQL, which has collations for enums and JSON too.
                if !column.ty.is_collatable {
                    column.collation = None;
                }
            }
        }
        Ok(())
    }

    /// Returns the type that `sql` names, if that is a wanted enum or an array of one.
    fn wanted_enum(&self, sql: &str) -> Option<Type> {
        let element = sql.trim_end_matches("[]");
        let is_array = element != sql;
        let label = element.replace('"', "");
        let name = self.enums.keys().find(|name| name.label(&self.home) == label)?;
        Some(Type::of_enum(name.clone(), is_array))
    }
}

/// Reads the type `sql` from the plan of a cast to it, and from its row of [`queries::types`].
fn read_type(sql: &str, plan: &[Row], rows: &[Row]) -> Type {
    let ty = rows.first().map_or_default(inspect::ty);
    match read::cast(&read::without_brackets(&output(plan))) {
        Some((_, printed)) => ty.spelled(&printed),
        None => ty.spelled(sql),
    }
}
