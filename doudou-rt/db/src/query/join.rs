//! Queries that return a row together with the rows that it refers to.

use super::column::Column;
use super::select::Query;
use crate::sql::tree::{Join, Projection};
use crate::table::Table;
use crate::value::Field;

/// A row that a join has added: a table, or an `Option` of one.
pub trait Joined {
    /// The table.
    type Table: Table;
    /// The row of the table `R` that a column of this row refers to, whose type is `V`.
    type Next<V: Field, R>;
}

impl<T: Table> Joined for T {
    type Table = T;
    type Next<V: Field, R> = V::Map<R>;
}

impl<T: Table> Joined for Option<T> {
    type Table = T;
    type Next<V: Field, R> = Option<R>;
}

/// The table whose column a join follows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Start {
    QueryTable,
    LastJoin,
}

impl<T, Row> Query<T, Row> {
    /// Adds a join with the row that `column` refers to.
    fn joining<S: Table, V: Field, R: Table, New>(
        self,
        column: Column<S, V, R>,
        start: Start,
    ) -> Query<T, New> {
        let continues = start == Start::LastJoin;
        self.reshape(|projection| {
            let mut joins = match projection {
                Projection::Joined(joins) => joins,
                _ => Vec::new(),
            };
            // After an outer join, an inner one would drop the rows that the outer one has kept.
            let outer = V::NULLABLE || continues && joins.last().is_some_and(|last| last.outer);
            joins.push(Join { continues, relation: column.relation(), outer });
            Projection::Joined(joins)
        })
    }
}

impl<T: Table> Query<T> {
    /// Returns each row together with the row that `column` refers to.
    ///
    /// A nullable column yields an `Option`, which is `None` for a soft-deleted target. For any other
    /// column, the query must [say what becomes of such a row](crate::parent#soft-deleted-parents).
    pub fn join<V: Field, R: Table>(self, column: Column<T, V, R>) -> Query<T, (T, V::Map<R>)> {
        self.joining(column, Start::QueryTable)
    }
}

macro_rules! further_joins {
    ($([$($earlier:ident)*] $last:ident;)*) => {$(
        impl<T: Table, $($earlier,)* $last: Joined> Query<T, (T, $($earlier,)* $last)> {
            /// Adds the row that another column of the query's table refers to.
            pub fn and_join<V: Field, R: Table>(
                self,
                column: Column<T, V, R>,
            ) -> Query<T, (T, $($earlier,)* $last, V::Map<R>)> {
                self.joining(column, Start::QueryTable)
            }

            /// Adds the row that a column of the last joined row refers to.
            pub fn then_join<V: Field, R: Table>(
                self,
                column: Column<$last::Table, V, R>,
            ) -> Query<T, (T, $($earlier,)* $last, $last::Next<V, R>)> {
                self.joining(column, Start::LastJoin)
            }
        }
    )*};
}

further_joins! {
    [] A;
    [A] B;
    [A B] C;
    [A B C] D;
    [A B C D] E;
}
