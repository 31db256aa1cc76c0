//! The triggers that give a column its values while several versions write a table.
//!
//! `NULL` tells a trigger which version wrote a row, because a pooler hides the settings of a
//! session. So the new column has no default meanwhile, and the ORM writes that itself.

use super::Dialect;
use crate::declared::TableName;

/// Gives a column a value in the rows that other versions write.
pub(crate) struct Trigger<'a> {
    /// The start of the names of its objects.
    pub(crate) name: String,
    pub(crate) table: &'a TableName,
    /// The columns of the primary key.
    pub(crate) key: Vec<&'a str>,
    pub(crate) column: &'a str,
    pub(crate) source: ValueOrigin<'a>,
    /// Whether it replaces a trigger that is in use, so that no write may pass between the two.
    pub(crate) replaces: bool,
    /// The name of the trigger of ours that must run after it.
    pub(crate) precedes: Option<&'a str>,
}

/// The origin of a [`Trigger`]'s value.
#[derive(Clone, Copy)]
pub(crate) enum ValueOrigin<'a> {
    /// The column's former name. A write to either column reaches the other.
    Twin(&'a str),
    /// An expression, which replaces `NULL` in a new row.
    Fill(&'a Filling),
}

/// The `fill` of a column.
#[derive(Debug, Clone)]
pub(crate) struct Filling {
    pub(crate) value: Formula,
    /// The inputs that only other versions write. A change of one computes the value again.
    pub(crate) removed: Vec<String>,
    /// The required inputs that triggers fill too.
    pub(crate) awaited: Vec<String>,
    /// The new and the old name of each input that exists under both.
    pub(crate) twins: Vec<[String; 2]>,
    /// The values of removed inputs, for the rows in which a version writes the column.
    pub(crate) down: Vec<Formula>,
    /// The backfills of the other columns that replace the same old columns, as when a column is
    /// split.
    pub(crate) siblings: Vec<Formula>,
    /// Whether the column is required, although a foreign key sets it to `NULL`. That action must
    /// fail: the fill would give the row another parent, or the deleted one.
    pub(crate) is_cleared: bool,
}

impl Filling {
    /// Returns a copy with all expressions in their [strict](Dialect::strict) form.
    pub(crate) fn strict(&self, dialect: &dyn Dialect) -> Self {
        let mut strict = self.clone();
        for formula in strict.down.iter_mut().chain(&mut strict.siblings).chain([&mut strict.value])
        {
            formula.sql = dialect.strict(&formula.sql);
        }
        strict
    }
}

/// An expression for the value of a column.
#[derive(Debug, Clone)]
pub(crate) struct Formula {
    pub(crate) column: String,
    pub(crate) sql: String,
    /// The columns that it reads.
    pub(crate) inputs: Vec<String>,
    /// Whether a version can't read `NULL` in the column.
    pub(crate) is_required: bool,
    /// Whether the column has a collation.
    pub(crate) is_text: bool,
}

impl Formula {
    /// Returns the SQL in parentheses. The line break ends a final comment.
    pub(crate) fn enclosed(&self) -> String {
        format!("({}\n)", self.sql)
    }

    /// Returns the error of a write for which it gives `NULL`. MySQL allows 128 characters.
    pub(crate) fn null_error(&self) -> String {
        format!("the fill or down of the required column {} gives NULL", self.column)
    }
}

/// Joins conditions with `OR`. Without any, the result never holds.
pub(crate) fn any(conditions: impl IntoIterator<Item = String>) -> String {
    let conditions: Vec<_> = conditions.into_iter().collect();
    if conditions.is_empty() {
        "FALSE".to_owned()
    } else {
        format!("({})", conditions.join(" OR "))
    }
}

/// Writes the body of a trigger that runs before a row is stored.
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) struct Body<'a> {
    pub(crate) dialect: &'a dyn Dialect,
    pub(crate) trigger: &'a Trigger<'a>,
    /// Writes the statement that sets a column of the new row to a value.
    pub(crate) assign: fn(&str, &str) -> String,
    /// Writes the statement that fails with a quoted message.
    pub(crate) raise: fn(&str) -> String,
}

#[cfg(any(feature = "mysql", feature = "postgres"))]
impl Body<'_> {
    /// Returns the body for `INSERT`. The side that the writer has left `NULL` is set from the other.
    pub(crate) fn on_insert(&self) -> String {
        let own = self.trigger.column;
        let is_written = format!("{} IS NOT NULL", self.cell(own));
        match self.trigger.source {
            ValueOrigin::Twin(twin) => {
                let set_twin = self.copy(own, twin);
                let set_own = self.copy(twin, own);
                format!("IF {is_written} THEN {set_twin} ELSE {set_own} END IF;")
            }
            ValueOrigin::Fill(Filling { value, down, .. }) if down.is_empty() => {
                format!("IF NOT ({is_written}) THEN {} END IF;", self.compute(value))
            }
            ValueOrigin::Fill(Filling { value, down, .. }) => {
                // An old version always writes its required columns. If one is `NULL`, the row is
                // from a new version, even if that has written `NULL` into this column.
                let required = down.iter().filter(|old| old.is_required);
                let lacks_old =
                    any(required.map(|old| format!("{} IS NULL", self.cell(&old.column))));
                // The trigger of another column may have computed the old ones from this `NULL`.
                let is_missing =
                    if value.is_required { "TRUE".into() } else { self.disagrees(down) };
                format!(
                    "IF {is_written} OR {lacks_old} THEN {} ELSEIF {is_missing} THEN {} END IF;",
                    self.compute_all(down),
                    self.compute(value)
                )
            }
        }
    }

    /// Returns the body for `UPDATE`. The side that the writer has left unchanged is set from the
    /// other.
    pub(crate) fn on_update(&self) -> String {
        match self.trigger.source {
            ValueOrigin::Twin(twin) => self.update_twins(twin),
            ValueOrigin::Fill(filling) => self.update_filled(filling),
        }
    }

    fn update_twins(&self, twin: &str) -> String {
        let own = self.trigger.column;
        format!(
            "IF {} THEN {} ELSEIF {} THEN {} END IF;",
            self.changes(own),
            self.copy(own, twin),
            self.changes(twin),
            self.copy(twin, own)
        )
    }

    fn update_filled(&self, filling: &Filling) -> String {
        let Filling { value, removed, down, siblings, .. } = filling;
        let own = self.trigger.column;
        let is_written = self.changes(own);
        let old_is_written = any(removed.iter().map(|column| self.changes(column)));
        let compute_own = self.compute(value);

        // An old version has changed the old columns. The first trigger of a split computes all its
        // columns. Then both sides have changed, and the other triggers do nothing.
        let sibling_is_written = any(siblings.iter().map(|sibling| self.changes(&sibling.column)));
        let mut body = format!(
            "IF {old_is_written} AND NOT ({is_written} OR {sibling_is_written}) THEN {compute_own} {}",
            self.compute_all(siblings)
        );

        // In a required column, `NULL` means that the row isn't filled yet.
        let is_missing = if value.is_required {
            format!("({} IS NULL)", self.cell(own))
        } else {
            "FALSE".to_owned()
        };
        body += &format!(" ELSEIF {is_missing} THEN {compute_own}");

        // A new version has changed the column, so the old columns follow. A backfill replaces
        // `NULL` by the fill, and must leave the old columns alone.
        if !down.is_empty() {
            let had_value = format!("OLD.{} IS NOT NULL", self.dialect.identifier(own));
            let differs_from_fill = if value.is_required {
                "FALSE".to_owned()
            } else {
                format!("({})", self.disagrees(std::slice::from_ref(value)))
            };
            body += &format!(
                " ELSEIF {is_written} AND NOT {old_is_written} AND ({had_value} OR {differs_from_fill}) THEN {}",
                self.compute_all(down)
            );
        }
        body + " END IF;"
    }

    /// Returns a column of the new row.
    fn cell(&self, column: &str) -> String {
        format!("NEW.{}", self.dialect.identifier(column))
    }

    /// Returns the condition that the update changes a column.
    fn changes(&self, column: &str) -> String {
        self.dialect
            .differs(&self.cell(column), &format!("OLD.{}", self.dialect.identifier(column)))
    }

    fn copy(&self, from: &str, to: &str) -> String {
        (self.assign)(&self.cell(to), &self.cell(from))
    }

    /// Returns the result of a formula for the new row. The formula uses plain column names, so it
    /// is selected from a derived table that has the row's inputs and the table's name.
    fn result(&self, formula: &Formula) -> String {
        let mut inputs = String::new();
        for input in &formula.inputs {
            inputs += &format!("{} AS {}, ", self.input(input), self.dialect.identifier(input));
        }
        // `doudou_row` keeps the select list valid if there are no inputs.
        format!(
            "(SELECT {} FROM (SELECT {inputs}0 AS doudou_row) AS {})",
            formula.enclosed(),
            self.dialect.identifier(&self.trigger.table.name)
        )
    }

    /// Returns the value of a formula's input in the new row.
    fn input(&self, column: &str) -> String {
        // The trigger of a renamed input may run after this one, so either name may have the value.
        if let ValueOrigin::Fill(filling) = self.trigger.source
            && let Some([new, old]) = filling.twins.iter().find(|[new, _]| new == column)
        {
            return format!("coalesce({}, {})", self.cell(new), self.cell(old));
        }
        self.cell(column)
    }

    /// Returns the condition that a column differs from the result of its formula.
    fn disagrees(&self, formulas: &[Formula]) -> String {
        any(formulas.iter().map(|formula| {
            self.dialect.disagrees(
                &self.cell(&formula.column),
                &self.result(formula),
                formula.is_text,
            )
        }))
    }

    /// Returns the statements that set a column to the result of its formula. They fail the write
    /// if a required column gets `NULL`.
    fn compute(&self, formula: &Formula) -> String {
        let cell = self.cell(&formula.column);
        let assignment = (self.assign)(&cell, &self.result(formula));
        if !formula.is_required {
            return assignment;
        }
        let failure = (self.raise)(&self.dialect.string(&formula.null_error()));
        format!("{assignment} IF {cell} IS NULL THEN {failure} END IF;")
    }

    fn compute_all(&self, formulas: &[Formula]) -> String {
        formulas.iter().map(|formula| self.compute(formula)).collect::<Vec<_>>().join(" ")
    }
}
