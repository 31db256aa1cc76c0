//! Decodes stored values with the real types of their fields, at a version's first startup.
//!
//! The SQL type shows neither the members of a JSON document nor the numbers of an enum. Of a large
//! table, only a sample is read: the oldest and the newest rows, and some in between.

use doudou_schema::release::Survey;
use sea_query::BinOper;

use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::error::{Error, Result};
use crate::sql::tree::{Node, Projection, Right, Rows, Select, Sort, Term};
use crate::table::{Shape, Tables, Type};
use crate::value::{Bound, FieldKind, UnexpectedNull};

const TARGET: &str = "doudou_db::db::readable";

/// The number of rows in one query.
const PAGE: u64 = 1000;

/// The number of pages at each end of a table, and the number of gaps between those ends.
const PAGES: u64 = 10;

/// The columns of a table that can hold a value which their fields can't read.
pub(super) struct Doubt {
    shape: &'static Shape,
    columns: Vec<usize>,
}

impl Db {
    /// Returns the columns to check before the tables change, and those to check afterwards.
    pub(super) fn doubts(
        &self,
        tables: Tables,
        survey: &Survey,
        has_steps: bool,
    ) -> [Vec<Doubt>; 2] {
        let mut doubts = [Vec::new(), Vec::new()];
        let builder = self.0.shared.pool.source.builder();
        let shapes =
            tables.0.iter().filter(|shape| !shape.table().is_view && !survey.has_started());
        for (position, &shape) in shapes.enumerate() {
            let Some(ready) = survey.ready_fields(position) else { continue };
            let layout = builder.layout(shape);
            let doubtful = (0..layout.columns.len()).filter(|at| {
                let column = &layout.columns[*at];
                // A server may store a zero date, an infinite one, or the empty label.
                !column.is_always_readable
                    || column.is_nullable && !column.field.is_optional
                    || matches!(column.ty, Type::Date | Type::DateTime { .. } | Type::Enum(_))
            });
            // A step may correct the rows.
            let can_read = !has_steps && shape.key().iter().all(|at| ready[*at]);
            let (early, late): (Vec<_>, _) = doubtful.partition(|at| can_read && ready[*at]);
            for (list, columns) in doubts.iter_mut().zip([early, late]) {
                list.extend((!columns.is_empty()).then_some(Doubt { shape, columns }));
            }
        }
        doubts
    }

    /// Fails if a sample has a value that its field cannot read, or only warns unless it `refuses`.
    pub(super) async fn check_rows(&self, doubts: &[Doubt], refuses: bool) -> Result<()> {
        for doubt in doubts {
            // Without records every start comes here, so it reads only one page.
            let outcome = if refuses {
                self.internal().sample(doubt).await
            } else {
                self.internal().decode(doubt, Node::Absent, false, 0).await.map(drop)
            };
            match outcome {
                Ok(()) => {}
                Err(Error::Schema(problem)) if refuses => {
                    return Err(Error::Schema(format!(
                        "this version cannot start on these rows: {problem}"
                    )));
                }
                Err(error) => {
                    doudou_text::log!(target: TARGET, WARN, "reading `{}` may fail: {error}", doubt.shape.name());
                }
            }
        }
        Ok(())
    }

    async fn sample(&self, doubt: &Doubt) -> Result<()> {
        let mut ends = [None; 2];
        for (end, descending) in ends.iter_mut().zip([false, true]) {
            for page in 0..PAGES {
                let (rows, last) =
                    self.decode(doubt, Node::Absent, descending, page * PAGE).await?;
                if rows < PAGE {
                    return Ok(());
                }
                *end = last;
            }
        }
        let [Some(low), Some(high)] = ends else { return Ok(()) };
        for gap in (0..PAGES).filter(|_| low < high) {
            let start = Bound::Integer(low + (high - low) * i128::from(gap) / i128::from(PAGES));
            let node = Node::Compare(
                Term::column(doubt.shape.key()[0]),
                BinOper::GreaterThan,
                Right::Value(start),
            );
            self.decode(doubt, node, false, 0).await?;
        }
        Ok(())
    }

    /// Decodes one page. Returns the number of its rows, and its last key if that is an integer.
    async fn decode(
        &self,
        Doubt { shape, columns }: &Doubt,
        node: Node,
        descending: bool,
        offset: u64,
    ) -> Result<(u64, Option<i128>)> {
        let key = shape
            .key()
            .first()
            .filter(|at| matches!(shape.field(**at).kind, FieldKind::Integer { .. }));
        let select = Select {
            projection: Projection::Terms(
                columns.iter().chain(key).map(|at| Term::column(*at)).collect(),
            ),
            sorts: shape.key().iter().map(|at| Sort::new(Term::column(*at), descending)).collect(),
            limit: Some(PAGE),
            offset,
            ..Select::new(Rows::new(shape, node).with_deleted())
        };
        let rows = self.select(Operation::Sync, &select).await?;
        let id = |row| match rows.rebind(row, columns.len(), shape.field(*key?)) {
            Ok(Bound::Integer(id)) => Some(id),
            _ => None,
        };
        for row in 0..rows.len() {
            for (position, &at) in columns.iter().enumerate() {
                let Err(reason) = rows.check(row, position, shape.field(at)) else { continue };
                // Other reasons quote the value, which no log may have.
                let json = reason.downcast_ref::<serde_json::Error>();
                let is_shown = reason.is::<UnexpectedNull>()
                    || json.is_some_and(|error| error.to_string().starts_with("missing field"));
                let reason = is_shown.then(|| format!(" ({reason})"));
                let place = key
                    .zip(id(row))
                    .map(|(key, id)| format!(" where `{}` is {id}", shape.columns()[*key].name));
                return Err(Error::Schema(format!(
                    "the field cannot read `{}`.`{}`{}{}; let its type accept the stored values, \
                     or correct the rows with SQL or in a `once` step",
                    shape.name(),
                    shape.columns()[at].name,
                    place.unwrap_or_default(),
                    reason.unwrap_or_default()
                )));
            }
        }
        Ok((rows.len() as u64, rows.len().checked_sub(1).and_then(id)))
    }
}
