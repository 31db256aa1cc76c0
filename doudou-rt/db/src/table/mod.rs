//! The description of tables that generated code provides.

mod column;
mod field_names;
mod marks;

use std::fmt;
use std::sync::{OnceLock, PoisonError, RwLock};

use doudou_model::declared::{self, ForeignKey, Index};
use doudou_model::own_tables::Feature;

use crate::value::{Bound, FieldType, Read};

#[cfg(any(feature = "mysql", feature = "pipeline"))]
pub(crate) use column::stated_charset;
pub(crate) use column::{Column, Definition, Initial, Type};
pub use field_names::fields_of_index;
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
pub struct Tables {
    /// The tables, and then the views.
    pub(crate) shapes: &'static [&'static Shape],
    /// A bit for each [`Feature`] whose tables belong to them.
    flags: u8,
    /// The patterns of the tables that another program owns.
    pub(crate) external_patterns: &'static [&'static str],
}

/// Returns the flag of [`Tables`] for a feature.
const fn feature_flag(feature: Feature) -> u8 {
    1 << feature as u8
}

impl Tables {
    #[doc(hidden)]
    pub const fn new(shapes: &'static [&'static Shape]) -> Self {
        Self { shapes, flags: 0, external_patterns: &[] }
    }

    /// Adds the tables of jobs.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_jobs(self) -> Self {
        self.with_feature(Feature::Jobs)
    }

    /// Adds the tables of jobs and logins.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_logins(self) -> Self {
        self.with_jobs().with_feature(Feature::Logins)
    }

    /// Adds the tables of jobs and topics.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_topics(self) -> Self {
        self.with_jobs().with_feature(Feature::Topics)
    }

    /// Notes the `external-tables` of the package.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_external(self, patterns: &'static [&'static str]) -> Self {
        Self { external_patterns: patterns, ..self }
    }

    const fn with_feature(self, feature: Feature) -> Self {
        self.with_flag(feature_flag(feature))
    }

    const fn with_flag(self, flag: u8) -> Self {
        Self { flags: self.flags | flag, ..self }
    }

    fn has_flag(self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    /// Returns the features of doudou whose own tables belong to the domain.
    pub(crate) fn features(self) -> impl Iterator<Item = Feature> {
        let all = [Feature::Jobs, Feature::Logins, Feature::Topics];
        all.into_iter().filter(move |feature| self.has_flag(feature_flag(*feature)))
    }

    /// Returns the tables of a sync, and the views. The views are the last shapes.
    pub(crate) fn declared(self, prefix: &str) -> (Vec<declared::Table>, Vec<declared::Table>) {
        declared::split_views(self.shapes.iter().map(|shape| (shape.define)(prefix)).collect())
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
    /// The positions and names of the fields that aren't named like their columns.
    field_names: &'static [(usize, &'static str)],
    /// Computed on first use, because a shape is created in a constant.
    details: OnceLock<Details>,
}

/// The name by which the ORM knows every primary key.
pub(crate) const PRIMARY: &str = "PRIMARY";

/// The definition of a table, and the facts that follow from it.
struct Details {
    /// The definition without a prefix.
    table: declared::Table,
    takes_prefix: bool,
    key: Vec<usize>,
    tenant: Option<usize>,
    /// See [`Shape::lost_defaults`]. The list is leaked, so that its readers need not keep the lock.
    lost_defaults: RwLock<&'static [usize]>,
    /// One for each foreign key. It is filled by [`Shape::reference`], which knows the parent.
    references: Vec<OnceLock<Reference>>,
}

/// The positions of a foreign key's columns.
#[derive(Clone)]
pub(crate) struct Reference {
    /// The columns of the table that has the foreign key.
    pub(crate) columns: Vec<usize>,
    /// The columns of the parent that they refer to.
    pub(crate) target_columns: Vec<usize>,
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
            field_names: &[],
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

    #[must_use]
    pub const fn with_field_names(mut self, names: &'static [(usize, &'static str)]) -> Self {
        self.field_names = names;
        self
    }

    fn details(&self) -> &Details {
        self.details.get_or_init(|| self.compute_details())
    }

    /// Computes [`Self::details`]. It must call no method that needs them.
    fn compute_details(&self) -> Details {
        let mut table = (self.define)("");
        if let Some(primary_key) = &mut table.primary_key {
            PRIMARY.clone_into(&mut primary_key.name);
        }

        let key_names = table.primary_key.iter().flat_map(Index::columns);
        let key = key_names.filter_map(|name| position(&table, name)).collect();
        let lost_defaults: Vec<_> = (0..table.columns.len())
            .filter(|&at| self.may_lose_default(at, &table.columns[at]))
            .collect();
        // The table takes a prefix if any prefix changes its name.
        let takes_prefix = (self.define)("_").name != table.name;

        Details {
            references: vec![OnceLock::new(); table.foreign_keys.len()],
            tenant: table.columns.iter().position(|column| column.is_tenant),
            takes_prefix,
            table,
            key,
            lost_defaults: RwLock::new(lost_defaults.leak()),
        }
    }

    /// Whether the column at a position is among the [`lost_defaults`](Self::lost_defaults) from the
    /// start, so that inserts must set it themselves.
    fn may_lose_default(&self, at: usize, column: &declared::Column) -> bool {
        // During a backfill or a rename, the database may lack the column's default.
        let is_migrated = column.fill.is_some() || column.renamed_from.is_some();
        if column.has_default() && is_migrated {
            return true;
        }

        // A column of soft deletes must get the value that marks a new row as live.
        let has_stated_live_value =
            self.stated_markers.iter().any(|marker| marker.column == at && marker.live.is_some());
        let is_flag_without_default =
            self.deleted == Some(at) && !column.nullable && !column.has_default();
        has_stated_live_value || is_flag_without_default
    }

    /// Returns the table's definition, without a prefix in its name.
    pub(crate) fn table(&self) -> &declared::Table {
        &self.details().table
    }

    pub(crate) fn name(&self) -> &str {
        &self.table().name
    }

    /// Whether the prefix of table names applies to this table.
    pub(crate) fn takes_prefix(&self) -> bool {
        self.details().takes_prefix
    }

    pub(crate) fn columns(&self) -> &[declared::Column] {
        &self.table().columns
    }

    /// Pairs the columns that a database gives the table with their fields.
    pub(crate) fn typed(&'static self, definitions: Vec<Definition>) -> Vec<Column> {
        self.note_use();
        let indexed: Vec<&str> = self.indexes().flat_map(Index::columns).collect();

        let mut columns = Vec::with_capacity(definitions.len());
        for (at, definition) in definitions.into_iter().enumerate().take(self.fields.len()) {
            let is_indexed = indexed.contains(&self.columns()[at].name.as_str());
            columns.push(Column::new(self, at, definition, is_indexed));
        }
        columns
    }

    /// Returns the position of the `#[dd(tenant)]` column.
    #[inline]
    pub(crate) fn tenant(&self) -> Option<usize> {
        self.details().tenant
    }

    /// Whether a column is the first of an index, or follows only the tenant there.
    pub(crate) fn leads(&self, index: &Index, column: &str) -> bool {
        let part_is = |at: usize, name: &str| match index.parts.get(at).map(|part| &part.key) {
            Some(declared::IndexKey::Column(indexed)) => indexed == name,
            _ => false,
        };
        let starts_with_tenant =
            || self.table().tenant().is_some_and(|tenant| part_is(0, &tenant.name));
        part_is(0, column) || part_is(1, column) && starts_with_tenant()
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
            let column = self.table().column(name);
            column.and_then(|column| column.renamed_from.as_deref()).unwrap_or(name)
        })
    }

    /// Returns the position of the column with this name; see [`find_name`].
    pub(crate) fn position(&self, column: &str) -> Option<usize> {
        position(self.table(), column)
    }

    /// Returns the primary key and the other indexes.
    pub(crate) fn indexes(&self) -> impl Iterator<Item = &Index> {
        self.table().keys()
    }

    /// Returns the index with this name; see [`find_name`]. The primary key is named [`PRIMARY`].
    pub(crate) fn index(&self, name: &str) -> Option<&Index> {
        let at = find_name(|| self.indexes().map(|index| &index.name), name)?;
        self.indexes().nth(at)
    }

    pub(crate) fn field(&self, column: usize) -> &FieldType {
        &self.fields[column]
    }

    /// Returns the columns of the shortest foreign key to `parent` that has `column`, and the columns
    /// that it refers to.
    pub(crate) fn reference(&self, column: usize, parent: &Self) -> Option<&Reference> {
        let has_column =
            |key: &ForeignKey| key.columns.iter().any(|name| self.position(name) == Some(column));
        let all_keys = self.table().foreign_keys.iter().zip(&self.details().references);
        let candidates = all_keys.filter(|(key, _)| parent.is_parent_of(key) && has_column(key));
        let (key, cached) = candidates.min_by_key(|(key, _)| key.columns.len())?;

        Some(cached.get_or_init(|| Reference {
            columns: self.positions(&key.columns),
            target_columns: parent.positions(&key.references),
        }))
    }

    fn positions(&self, columns: &[String]) -> Vec<usize> {
        columns.iter().filter_map(|name| self.position(name)).collect()
    }

    /// Whether a foreign key, or one with more columns, ties this table's tenant to its parent's.
    pub(crate) fn stays_within_tenant(&self, key: &ForeignKey, parent: &Self) -> bool {
        let includes_key = |other: &ForeignKey| {
            other.parent == key.parent
                && key.columns.iter().all(|name| other.columns.contains(name))
        };
        let ties_tenants = |other: &ForeignKey| {
            other.columns.iter().zip(&other.references).any(|(column, referenced)| {
                self.position(column) == self.tenant()
                    && parent.position(referenced) == parent.tenant()
            })
        };
        self.table().foreign_keys.iter().any(|other| includes_key(other) && ties_tenants(other))
    }

    /// Whether a foreign key refers to this table.
    pub(crate) fn is_parent_of(&self, key: &ForeignKey) -> bool {
        key.parent.name == self.name() && key.parent.namespace == self.table().namespace
    }
}

/// Returns the position of a name among `names`, ignoring case.
///
/// It prefers the exact spelling, since some databases tell names apart by their case.
fn find_name<'a, I: Iterator<Item = &'a String>>(
    names: impl Fn() -> I,
    name: &str,
) -> Option<usize> {
    let is_similar = |candidate: &String| candidate.to_lowercase() == name.to_lowercase();
    names().position(|candidate| candidate == name).or_else(|| names().position(is_similar))
}

/// Implements [`Shape::position`], also while the shape's details are being computed.
fn position(table: &declared::Table, name: &str) -> Option<usize> {
    find_name(|| table.columns.iter().map(|column| &column.name), name)
}

impl fmt::Debug for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
