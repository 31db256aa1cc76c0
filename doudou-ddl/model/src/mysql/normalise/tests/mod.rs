mod differences;
mod keys;
mod spellings;
mod tables;
mod unsupported;

use super::canonical;
use crate::mysql::model::{Server, Table};
use crate::mysql::sql::read_table;

/// The canonical form of a statement, its indexes and constraints in the order of their names:
/// servers show them in an order of their own.
fn normalised(create: &str, server: &Server) -> Table {
    let read = read_table(create).unwrap_or_else(|error| panic!("{create}: {error}"));
    let once = canonical(&read, server);
    assert_eq!(canonical(&once, server), once, "twice is once: {create}");
    sorted(once)
}

fn sorted(mut table: Table) -> Table {
    table.indexes.sort_by(|one, other| one.name.cmp(&other.name));
    table.foreign_keys.sort_by(|one, other| one.name.cmp(&other.name));
    table.checks.sort_by(|one, other| one.expression.cmp(&other.expression));
    for check in &mut table.checks {
        check.name = None;
    }
    table
}

fn version(server: &Server) -> String {
    format!("{:?} {:?}", server.flavor, server.version)
}

#[track_caller]
fn assert_same(declared: &str, shown: &str, server: &Server) {
    let one = normalised(declared, server);
    let other = normalised(shown, server);
    assert_eq!(one, other, "{}:\n{declared}\n{shown}", version(server));
}
