//! The description of tables that generated code provides.

mod column;
mod marks;

use std::fmt;
use std::sync::{OnceLock, PoisonError, RwLock};

use doudou_model::declared::{self, ForeignKey, Index};
use doudou_model::own_tables::Feature;

use crate::value::{Bound, FieldType, Read};

pub(crate) use column::{Column, Definition, Initial, Type};
pub use marks::{Live, Mark, Marker};

/// A struct that is a table row. `doudou_ddl::compile` implements it; do not implement it by hand.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a table",
    note = "derive `Table` for it in the folder that `doudou_ddl::compile` reads"
)]
#[doc(alias("entity", "model"))]
pub trait Table: Read + Send + 'static {
    #[doc(hidden)]
    const HAS_TENANT: bool = false;
    #[doc(hidden)]
    const IS_VIEW: bool = false;
    #[doc(hidden)]
    fn shape() -> &'static Shape;
    #[doc(hidden)]
    fn bind_column(&self, column: usize) -> Bound;
}

/// A table with a primary key.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a table with a primary key",
    note = "mark a field with `#[dd(pk)]`"
)]
pub trait Keyed: Table {
    /// The type of the key column, or a tuple in key order.
    type Key;
    #[doc(hidden)]
    fn bind_key(key: Self::Key) -> Vec<Bound>;
}

/// All tables of a domain: the generated `TABLES`.
#[derive(Debug, Clone, Copy)]
pub struct Tables(
    pub(crate) &'static [&'static Shape],
    /// A bit for each [`Feature`] whose tables belong to them, and [`EDITION`].
    u8,
    /// The patterns of the tables that another program owns.
    pub(crate) &'static [&'static str],
);

const EDITION: u8 = 1 << 7;

impl Tables {
    #[doc(hidden)]
    pub const fn new(shapes: &'static [&'static Shape]) -> Self {
        Self(shapes, 0, &[])
    }

    /// Adds the tables of jobs.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_jobs(self) -> Self {
        self.with(Feature::Jobs)
    }

    /// Adds the tables of jobs and logins.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_logins(self) -> Self {
        self.with_jobs().with(Feature::Logins)
    }

    /// Adds the tables of jobs and topics.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_topics(self) -> Self {
        self.with_jobs().with(Feature::Topics)
    }

    /// Notes that the package of the tables has the edition.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_edition(self) -> Self {
        Self(self.0, self.1 | EDITION, self.2)
    }

    /// Notes the `external-tables` of the package.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_external(self, patterns: &'static [&'static str]) -> Self {
        Self(self.0, self.1, patterns)
    }

    pub(crate) fn has_edition(self) -> bool {
        self.1 & EDITION != 0
    }

    const fn with(self, feature: Feature) -> Self {
        Self(self.0, self.1 | 1 << feature as u8, self.2)
    }

    pub(crate) fn features(self) -> impl Iterator<Item = Feature> {
        let all = [Feature::Jobs, Feature::Logins, Feature::Topics];
        all.into_iter().filter(move |feature| self.1 & 1 << *feature as u8 != 0)
    }

    /// Returns the tables of a sync, and the views. The views are the last shapes.
    pub(crate) fn declared(self, prefix: &str) -> (Vec<declared::Table>, Vec<declared::Table>) {
        declared::split_views(self.0.iter().map(|shape| (shape.define)(prefix)).collect())
    }
}

/// A table without its Rust type, so that statements are built by code that is not generic.
#[doc(hidden)]
pub struct Shape {
    /// Returns the table's definition, given the prefix of table names.
    pub(crate) define: fn(&str) -> declared::Table,
    /// Position of the `#[dd(deleted)]` column that decides whether a row is deleted.
    pub(crate) deleted: Option<usize>,
    /// The columns that a soft delete writes. It may omit `deleted`, if that has the plain attribute.
    stated_markers: &'static [Marker],
    /// The clock of `local_time`. Generated code supplies it, because it needs a feature of chrono.
    pub(crate) local_time: Option<fn() -> chrono::NaiveDateTime>,
    pub(crate) domain: &'static Tables,
    fields: &'static [FieldType],
    details: OnceLock<Details>,
}

/// The name by which the ORM knows every primary key.
pub(crate) const PRIMARY: &str = "PRIMARY";

struct Details {
    table: declared::Table,
    takes_prefix: bool,
    key: Vec<usize>,
    tenant: Option<usize>,
    lost_defaults: RwLock<&'static [usize]>,
    /// For each foreign key, the positions of its columns here and in the parent.
    references: Vec<OnceLock<[Vec<usize>; 2]>>,
}

impl Shape {
    pub const fn new(
        define: fn(&str) -> declared::Table,
        deleted: Option<usize>,
        domain: &'static Tables,
        fields: &'static [FieldType],
    ) -> Self {
        Self {
            define,
            deleted,
            stated_markers: &[],
            local_time: None,
            domain,
            fields,
            details: OnceLock::new(),
        }
    }

    #[must_use]
    pub const fn with_local_time(mut self, now: fn() -> chrono::NaiveDateTime) -> Self {
        self.local_time = Some(now);
        self
    }

    #[must_use]
    pub const fn with_markers(mut self, markers: &'static [Marker]) -> Self {
        self.stated_markers = markers;
        self
    }

    fn details(&self) -> &Details {
        self.details.get_or_init(|| {
            let mut table = (self.define)("");
            table.primary_key.iter_mut().for_each(|key| PRIMARY.clone_into(&mut key.name));
            let key = table.primary_key.iter().flat_map(Index::columns);
            let key = key.filter_map(|name| position(&table, name)).collect();
            let may_lose = |column: &declared::Column| {
                column.has_default() && (column.fill.is_some() || column.renamed_from.is_some())
            };
            let is_lost = |&at: &usize| {
                let column = &table.columns[at];
                may_lose(column)
                    || self
                        .stated_markers
                        .iter()
                        .any(|marker| marker.column == at && marker.live.is_some())
                    || self.deleted == Some(at) && !column.nullable && !column.has_default()
            };
            let lost_defaults: Vec<_> = (0..table.columns.len()).filter(is_lost).collect();
            Details {
                references: vec![OnceLock::new(); table.foreign_keys.len()],
                tenant: table.columns.iter().position(|column| column.is_tenant),
                takes_prefix: (self.define)("_").name != table.name,
                table,
                key,
                lost_defaults: RwLock::new(lost_defaults.leak()),
            }
        })
    }

    /// Returns the table's definition, without a prefix in its name.
    pub(crate) fn table(&self) -> &declared::Table {
        &self.details().table
    }

    pub(crate) fn name(&self) -> &str {
        &self.table().name
    }

    pub(crate) fn takes_prefix(&self) -> bool {
        self.details().takes_prefix
    }

    pub(crate) fn columns(&self) -> &[declared::Column] {
        &self.table().columns
    }

    /// Pairs the columns that a database gives the table with their fields.
    pub(crate) fn typed(&self, definitions: Vec<Definition>) -> Vec<Column> {
        let indexed: Vec<&str> = self.indexes().flat_map(Index::columns).collect();
        let all = self.columns().iter().zip(definitions).zip(self.fields);
        all.map(|((column, own), field)| {
            Column::new(column, own, *field, indexed.contains(&&*column.name))
        })
        .collect()
    }

    /// Returns the position of the `#[dd(tenant)]` column.
    #[inline]
    pub(crate) fn tenant(&self) -> Option<usize> {
        self.details().tenant
    }

    /// Whether a column is the first of an index, or follows only the tenant there.
    pub(crate) fn leads(&self, index: &Index, column: &str) -> bool {
        let is_at = |at: usize, name: &str| {
            index.parts.get(at).is_some_and(
                |part| matches!(&part.key, declared::IndexKey::Column(own) if own == name),
            )
        };
        is_at(0, column)
            || is_at(1, column)
                && self.table().tenant().is_some_and(|tenant| is_at(0, &tenant.name))
    }

    /// Returns the positions of the primary key's columns.
    pub(crate) fn key(&self) -> &[usize] {
        &self.details().key
    }

    /// Returns the positions of the columns that may have no default in the database, or that of
    /// another version.
    pub(crate) fn lost_defaults(&self) -> &[usize] {
        *self.details().lost_defaults.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds columns to [`lost_defaults`](Self::lost_defaults), for the life of the process.
    pub(crate) fn lose_defaults(&self, mut columns: Vec<usize>) {
        let mut lost = self.details().lost_defaults.write().unwrap_or_else(PoisonError::into_inner);
        columns.retain(|column| !lost.contains(column));
        if !columns.is_empty() {
            *lost = [*lost, &columns].concat().leak();
        }
    }

    /// Returns the columns of an index under the names that they had before their renames.
    pub(crate) fn former_columns<'a>(&'a self, index: &'a Index) -> impl Iterator<Item = &'a str> {
        index.columns().map(|name| {
            self.table()
                .column(name)
                .and_then(|column| column.renamed_from.as_deref())
                .unwrap_or(name)
        })
    }

    pub(crate) fn position(&self, column: &str) -> Option<usize> {
        position(self.table(), column)
    }

    /// Returns the primary key and the other indexes.
    pub(crate) fn indexes(&self) -> impl Iterator<Item = &Index> {
        self.table().keys()
    }

    pub(crate) fn index(&self, name: &str) -> Option<&Index> {
        self.indexes().nth(find(|| self.indexes().map(|index| &index.name), name)?)
    }

    pub(crate) fn field(&self, column: usize) -> &FieldType {
        &self.fields[column]
    }

    /// Returns the columns of the shortest foreign key to `parent` that has `column`, and the columns
    /// that it refers to.
    pub(crate) fn reference(&self, column: usize, parent: &Self) -> Option<[&[usize]; 2]> {
        let has_column =
            |key: &ForeignKey| key.columns.iter().any(|name| self.position(name) == Some(column));
        let keys = self.table().foreign_keys.iter().zip(&self.details().references);
        let keys = keys.filter(|(key, _)| parent.is_parent_of(key) && has_column(key));
        let (key, known) = keys.min_by_key(|(key, _)| key.columns.len())?;
        let positions = |shape: &Self, names: &[String]| {
            names.iter().filter_map(|name| shape.position(name)).collect()
        };
        let [own, theirs] = known
            .get_or_init(|| [positions(self, &key.columns), positions(parent, &key.references)]);
        Some([own, theirs])
    }

    /// Whether a foreign key, or one with more columns, ties this table's tenant to its parent's.
    pub(crate) fn stays_within_tenant(&self, key: &ForeignKey, parent: &Self) -> bool {
        self.table().foreign_keys.iter().any(|other| {
            let mut pairs = other.columns.iter().zip(&other.references);
            other.parent == key.parent
                && key.columns.iter().all(|name| other.columns.contains(name))
                && pairs.any(|(own, theirs)| {
                    self.position(own) == self.tenant()
                        && parent.position(theirs) == parent.tenant()
                })
        })
    }

    pub(crate) fn is_parent_of(&self, key: &ForeignKey) -> bool {
        key.parent.name == self.name() && key.parent.namespace == self.table().namespace
    }
}

/// Prefers the exact spelling of a name, since some databases tell others apart.
fn find<'a, I: Iterator<Item = &'a String>>(names: impl Fn() -> I, name: &str) -> Option<usize> {
    let is_similar = |own: &String| own.to_lowercase() == name.to_lowercase();
    names().position(|own| own == name).or_else(|| names().position(is_similar))
}

fn position(table: &declared::Table, name: &str) -> Option<usize> {
    find(|| table.columns.iter().map(|column| &column.name), name)
}

impl fmt::Debug for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
