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

fn same(one: &str, other: &str) -> bool {
    one == other || one.to_lowercase() == other.to_lowercase()
}

/// Returns the position of each field among `names`, if each occurs exactly once.
fn find<'f>(fields: &[&'f str], names: &[String]) -> Result<Vec<usize>, (&'f str, &'static str)> {
    let position = |field: &&'f str| {
        let mut found = (0..names.len()).filter(|at| same(&names[*at], field));
        match (found.next(), found.next()) {
            (Some(at), None) => Ok(at),
            (None, _) => Err((*field, "the result has no column of this name; select it")),
            _ => Err((*field, "the result has several columns of this name; list the columns")),
        }
    };
    fields.iter().map(position).collect()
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
        let end = start + fields.len();
        let is_shifted = self.has_star && self.names.len() != self.columns.len();
        // Tables of a join share names such as `id`, so the table's own place is searched first.
        let own = self.names.get(start..end).filter(|_| start == 0 || !is_shifted);
        let found = match own.map(|names| find(fields, names)) {
            Some(Ok(found)) => found.into_iter().map(|at| start + at).collect(),
            _ => match find(fields, &self.names) {
                Ok(found) => found,
                Err(_) if !self.has_star && own.is_some_and(|own| is_in_order(fields, own)) => {
                    (start..end).collect()
                }
                Err((field, reason)) => {
                    return Err(Error::Decode { column: field.to_owned(), reason: reason.into() });
                }
            },
        };
        if is_shifted {
            self.columns.iter_mut().skip(end).for_each(|column| *column = None);
        }
        for (column, at) in self.columns.iter_mut().skip(start).zip(found) {
            *column = Some(at);
        }
        self.placed.push(start);
        Ok(())
    }
}

/// Returns whether listed columns, some without a field's name, can be read by position. Warns once
/// for each such field.
fn is_in_order(fields: &[&'static str], names: &[String]) -> bool {
    let mut unnamed = fields.iter().zip(names).filter(|(field, name)| !same(field, name));
    if unnamed.clone().any(|(_, name)| fields.iter().any(|field| same(field, name))) {
        return false;
    }
    if let Some((field, name)) =
        unnamed.find(|(field, _)| doudou_text::is_first(module_path!(), field, 1000))
    {
        doudou_text::log!(
            WARN,
            "the result column `{name}` is read as `{field}`; write `AS {field}`"
        );
    }
    true
}
