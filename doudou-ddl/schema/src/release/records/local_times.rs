//! Finds the columns whose values depend on the time zone.

use crate::capacity::Capacity;
use crate::declared::{Column, Table, Type};
use crate::plan::Error;
use crate::release::model::usage::without_history;
use crate::release::model::version::Version;
use crate::storage::Storage as _;
use crate::{Connection, Kind};

/// The fields of a service whose columns hold local times, each with its table.
pub(super) struct LocalTimes<'a>(Vec<(&'a Table, &'a Column)>);

impl<'a> LocalTimes<'a> {
    /// Finds those fields among the structs.
    ///
    /// An existing column is judged by its own type, which may differ from its field's. An external
    /// table keeps that type, and a sync converts its values in the present zone.
    pub(super) async fn find(
        connection: &mut Connection,
        structs: &'a [Table],
    ) -> Result<Self, Error> {
        let kind = connection.kind();
        let under_current_names: Vec<_> = structs.iter().map(without_history).collect();
        let existing = connection.describe_quietly(&under_current_names, None).await?.tables;
        let naming = connection.naming();
        let existing = naming.index(&existing);
        let mut fields = Vec::new();
        for own in structs {
            let table = existing.get(&naming.of(own)).copied();
            for field in &own.columns {
                let stored = table.and_then(|table| Some((table, table.column(&field.name)?)));
                let (table, column) = stored.unwrap_or((own, field));
                if depends_on_zone(kind, field, table, column) {
                    fields.push((own, field));
                }
            }
        }
        Ok(Self(fields))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a version has used one of these columns, or has had other local times.
    pub(super) fn occur_in(&self, version: &Version) -> bool {
        let is_used = |(table, field): &(&Table, &Column)| {
            let Some(used) = version.table(table) else { return false };
            field.renamed_from.iter().chain([&field.name]).any(|name| used.column(name).is_some())
        };
        let mut columns = version.tables.all().iter().flat_map(|table| &table.columns);
        self.0.iter().any(is_used) || columns.any(|column| is_local_time(&column.holds))
    }
}

/// Whether the values of `field` depend on the time zone if they are stored in `column` of `table`.
fn depends_on_zone(kind: Kind, field: &Column, table: &Table, column: &Column) -> bool {
    let capacity = kind.capacity(table, column);
    if is_local_time(&capacity) {
        return true;
    }

    match field.ty {
        // In any column but a `timestamptz`, such as a text, an instant is stored as a local time.
        Type::Instant => !matches!(capacity, Capacity::Sized(family, _) if family == "timestamptz"),
        // A date is stored as it is, but its default may be the current one.
        Type::Date => column.has_default(),
        _ => false,
    }
}

fn is_local_time(capacity: &Capacity) -> bool {
    matches!(capacity, Capacity::Sized(family, _) if family == "datetime" || family == "timestamp")
}
