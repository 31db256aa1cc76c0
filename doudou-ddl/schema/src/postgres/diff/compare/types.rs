//! Lets the server spell the declared types as its catalogue does.

use std::collections::{BTreeSet, HashMap};

use super::Compared;
use super::meanings::{explain, output};
use crate::plan::Refusal;
use crate::postgres::inspect::{self, queries};
use crate::postgres::model::{Type, read};
use crate::postgres::names::string;
use crate::postgres::session::{Fault, Session};

impl Compared {
    pub(super) async fn resolve_types(&mut self, session: &mut Session) -> Result<(), Fault> {
        let columns = self.pairs.iter().flat_map(|pair| &pair.new.columns);
        let texts = columns
            .filter(|column| column.ty.enumeration.is_none())
            .map(|column| column.ty.sql.clone());
        let texts: BTreeSet<String> = texts.collect();
        let queries = texts.iter().flat_map(|sql| {
            [
                explain(&format!("NULL::{sql}"), ""),
                queries::types(&format!("({}::regtype)", string(sql))),
            ]
        });
        let results = session.try_all(&queries.collect::<Vec<_>>()).await?;
        let mut types: HashMap<String, Result<Type, String>> = HashMap::new();
        for (sql, results) in texts.into_iter().zip(results.chunks(2)) {
            let ty = match (&results[0], &results[1]) {
                (Ok(plan), Ok(rows)) => {
                    let printed = read::cast(&read::without_brackets(&output(plan)));
                    let ty = rows.first().map(inspect::ty).unwrap_or_default();
                    Ok(ty.spelled(printed.as_ref().map_or(&sql, |(_, ty)| ty)))
                }
                (Err(fault), _) | (_, Err(fault)) => {
                    // Another column's enum may be created by this plan.
                    let element = sql.trim_end_matches("[]");
                    let mut enums = self.enums.keys();
                    let found =
                        enums.find(|name| name.label(&self.home) == element.replace('"', ""));
                    (found.map(|name| Type::of_enum(name.clone(), element != sql)))
                        .ok_or_else(|| fault.message.clone())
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
                // MySQL has collations for enums and JSON too.
                column.collation.take_if(|_| !column.ty.is_collatable);
            }
        }
        Ok(())
    }
}
