//! Matches the columns of raw SQL with the fields of a table, by name.

use crate::error::{Error, Result};

/// For each value that a type reads, the column of a result that holds it.
pub(super) struct Placement {
    names: Vec<String>,
    /// Whether the statement selects `*`, so that its author did not choose the order.
    has_star: bool,
    /// `None` follows a table whose `*` stands for an unknown number of columns.
    columns: Vec<Option<usize>>,
    /// The positions of the tables that were matched already.
    placed: Vec<usize>,
}

/// A field for which a result has no single column.
struct Unmatched {
    field: &'static str,
    reason: &'static str,
}

/// Whether two names are equal, ignoring case.
fn same(one: &str, other: &str) -> bool {
    one == other || one.to_lowercase() == other.to_lowercase()
}

/// Returns the position of each field among `names`, if each occurs exactly once.
fn find_fields(fields: &[&'static str], names: &[String]) -> Result<Vec<usize>, Unmatched> {
    fields.iter().map(|&field| find_field(field, names)).collect()
}

fn find_field(field: &'static str, names: &[String]) -> Result<usize, Unmatched> {
    let mut positions = (0..names.len()).filter(|&at| same(&names[at], field));
    let reason = match (positions.next(), positions.next()) {
        (Some(at), None) => return Ok(at),
        (None, _) => "the result has no column of this name; select it",
        _ => "the result has several columns of this name; list the columns",
    };
    Err(Unmatched { field, reason })
}

impl Placement {
    /// Starts with the order of the result. `width` is the number of values that the type reads.
    pub(super) fn new(names: Vec<String>, width: usize, has_star: bool) -> Self {
        Self { names, has_star, columns: (0..width).map(Some).collect(), placed: Vec::new() }
    }

    pub(super) fn column(&self, position: usize) -> Option<usize> {
        self.columns.get(position).copied().unwrap_or(Some(position))
    }

    /// Finds the columns of a table whose first field is the value number `start`.
    pub(super) fn place(&mut self, start: usize, fields: &[&'static str]) -> Result<()> {
        if self.placed.contains(&start) {
            return Ok(());
        }
        let table_columns = self.find_table(start, fields)?;

        if self.is_shifted() {
            let end = start + fields.len();
            for column in self.columns.iter_mut().skip(end) {
                *column = None;
            }
        }
        for (column, at) in self.columns.iter_mut().skip(start).zip(table_columns) {
            *column = Some(at);
        }
        self.placed.push(start);
        Ok(())
    }

    /// Whether `*` has given another number of columns than the type reads. The positions of the
    /// values after a table are then unknown.
    fn is_shifted(&self) -> bool {
        self.has_star && self.names.len() != self.columns.len()
    }

    /// Returns the column of each field of a table whose first field is the value number `start`.
    fn find_table(&self, start: usize, fields: &[&'static str]) -> Result<Vec<usize>> {
        let end = start + fields.len();
        let is_place_known = start == 0 || !self.is_shifted();
        let names_in_place = if is_place_known { self.names.get(start..end) } else { None };

        // Tables of a join share names such as `id`, so the table's own place is searched first.
        if let Some(names) = names_in_place
            && let Ok(offsets) = find_fields(fields, names)
        {
            return Ok(offsets.into_iter().map(|offset| start + offset).collect());
        }

        let Unmatched { field, reason } = match find_fields(fields, &self.names) {
            Ok(columns) => return Ok(columns),
            Err(unmatched) => unmatched,
        };

        // Without `*`, the author has chosen the order, so the columns may be read by position.
        if !self.has_star
            && let Some(names) = names_in_place
            && is_in_order(fields, names)
        {
            return Ok((start..end).collect());
        }
        Err(Error::Decode { column: field.to_owned(), reason: reason.into() })
    }
}

/// Returns whether listed columns, some without a field's name, can be read by position. Warns once
/// for each such field.
fn is_in_order(fields: &[&'static str], names: &[String]) -> bool {
    let mut mismatches = fields.iter().zip(names).filter(|(field, name)| !same(field, name));
    let has_name_of_other_field =
        mismatches.clone().any(|(_, name)| fields.iter().any(|field| same(field, name)));
    if has_name_of_other_field {
        return false;
    }

    if let Some((field, name)) =
        mismatches.find(|(field, _)| doudou_text::is_first(module_path!(), field, 1000))
    {
        doudou_text::log!(
            WARN,
            "the result column `{name}` is read as `{field}`; write `AS {field}`"
        );
    }
    true
}
