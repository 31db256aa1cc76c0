//! The canonical form of indexes and foreign keys.

use crate::mysql::model::{
    Action, Column, ColumnType, ForeignKey, Index, IndexKey, IndexKind, IndexPart, Server, Table,
    same_name,
};
use crate::mysql::sql::canonical_expression;

/// Normalises all keys and adds the implicit indexes of foreign keys.
pub(super) fn normalise(table: &mut Table, server: &Server) {
    let engine = table.options.engine.as_deref().unwrap_or_default();
    let block_size = table.options.more.iter().find(|(name, _)| name == "KEY_BLOCK_SIZE");
    let block_size = block_size.and_then(|(_, value)| value.parse().ok());
    let context = IndexContext { columns: &table.columns, engine, block_size, server };
    for index in table.primary_key.iter_mut().chain(&mut table.indexes) {
        context.normalise(index);
    }

    for key in &mut table.foreign_keys {
        key.on_delete.take_if(|action| is_default_action(*action, server));
        key.on_update.take_if(|action| is_default_action(*action, server));
        for name in &mut key.columns {
            respell(name, &table.columns);
        }
    }

    // The order matters: an engine that ignores a foreign key still gets its index.
    add_implicit_indexes(table, server);
    if table.options.engine.as_deref().is_some_and(ignores_foreign_keys) {
        table.foreign_keys.clear();
    }
}

/// Whether an action is equivalent to stating none.
fn is_default_action(action: Action, server: &Server) -> bool {
    match action {
        Action::Restrict | Action::NoAction => true,
        // MariaDB's InnoDB restricts instead.
        Action::SetDefault => server.is_mariadb(),
        Action::Cascade | Action::SetNull => false,
    }
}

/// Whether the engine silently ignores foreign keys.
pub fn ignores_foreign_keys(engine: &str) -> bool {
    let engines =
        ["ARCHIVE", "Aria", "BLACKHOLE", "CSV", "FEDERATED", "MEMORY", "MRG_MyISAM", "MyISAM"];
    engines.contains(&engine)
}

/// The table and server properties that affect an index.
struct IndexContext<'a> {
    columns: &'a [Column],
    engine: &'a str,
    block_size: Option<u32>,
    server: &'a Server,
}

impl IndexContext<'_> {
    fn normalise(&self, index: &mut Index) {
        // Full-text and spatial indexes have no method, no prefixes and no order.
        let is_ordinary = !matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial);
        for part in &mut index.parts {
            self.normalise_part(part, is_ordinary);
        }
        self.normalise_block_size(index);

        if let Some(method) = &mut index.method {
            method.make_ascii_uppercase();
        }
        if !is_ordinary {
            index.method = None;
        }
        if index.method.is_none() && self.is_hashed(index) {
            index.method = Some("HASH".to_owned());
        }
        let default = self.default_method(index);
        index.method.take_if(|method| method == default);
    }

    fn normalise_part(&self, part: &mut IndexPart, is_ordinary: bool) {
        let column = match &mut part.key {
            IndexKey::Expression(text) => {
                *text = canonical_expression(text);
                None
            }
            IndexKey::Column(name) => respell(name, self.columns),
        };
        if !is_ordinary || !self.keeps_order() {
            part.descending = false;
        }
        if !is_ordinary || column.is_some_and(|column| covers(part.prefix, &column.ty)) {
            part.prefix = None;
        }
    }

    /// Whether descending key parts are supported.
    fn keeps_order(&self) -> bool {
        let known = self.server.mysql(8, 0, 0) || self.server.mariadb(10, 8, 0);
        known && self.engine != "MEMORY"
    }

    /// Removes a block size without effect: InnoDB ignores it, and servers omit one that equals the
    /// table's.
    fn normalise_block_size(&self, index: &mut Index) {
        let unused = self.engine == "InnoDB";
        index.key_block_size.take_if(|size| unused || *size == 0 || Some(*size) == self.block_size);
    }

    /// Returns the method that is equivalent to omitting `USING`. MySQL builds a B-tree if the
    /// engine has no hash indexes.
    fn default_method(&self, index: &Index) -> &'static str {
        let engine_hashes = matches!(self.engine, "MEMORY" | "ndbcluster");
        let hash_is_ignored = index.method.as_deref() == Some("HASH") && !self.server.is_mariadb();
        if engine_hashes || hash_is_ignored { "HASH" } else { "BTREE" }
    }

    /// Whether MariaDB uses a hash because the unique key is too long for a B-tree.
    fn is_hashed(&self, index: &Index) -> bool {
        let longest = match self.engine {
            "InnoDB" => 3072,
            "MyISAM" => 1000,
            _ => return false,
        };
        if index.kind != IndexKind::Unique || !self.server.mariadb(10, 4, 0) {
            return false;
        }
        // One unlimited part makes the sum `None`.
        let key_bytes: Option<u64> = index.parts.iter().map(|part| self.bytes(part)).sum();
        key_bytes.is_none_or(|bytes| bytes > longest)
    }

    /// Returns the maximum size of a key part in bytes, or `None` if it is unlimited.
    fn bytes(&self, part: &IndexPart) -> Option<u64> {
        let IndexKey::Column(name) = &part.key else { return Some(0) };
        let Some(column) = find(name, self.columns) else { return Some(0) };
        let length = match (&column.ty, part.prefix) {
            (ColumnType::Blob(_) | ColumnType::Text(_) | ColumnType::Json, None) => return None,
            (_, Some(prefix)) => prefix,
            (ty, None) => match length(ty) {
                Some(length) => length,
                // An estimate for the types without a length, such as numbers and times.
                None => return Some(8),
            },
        };

        let widths = &self.server.charsets.widths;
        let width = column.charset.as_ref().and_then(|charset| widths.get(charset));
        Some(u64::from(length) * u64::from(width.copied().unwrap_or(1)))
    }
}

/// Whether the prefix covers the whole column.
fn covers(prefix: Option<u32>, ty: &ColumnType) -> bool {
    prefix.zip(length(ty)).is_some_and(|(prefix, length)| prefix >= length)
}

/// Returns `n` for `CHAR(n)`, `VARCHAR(n)`, `BINARY(n)` and `VARBINARY(n)`.
fn length(ty: &ColumnType) -> Option<u32> {
    match ty {
        ColumnType::Char(length)
        | ColumnType::Varchar(length)
        | ColumnType::Binary(length)
        | ColumnType::Varbinary(length) => Some(*length),
        _ => None,
    }
}

fn find<'a>(name: &str, columns: &'a [Column]) -> Option<&'a Column> {
    let exact = columns.iter().find(|column| column.name == name);
    exact.or_else(|| columns.iter().find(|column| same_name(&column.name, name)))
}

/// Changes `name` to the case used in the column definition, and returns the column.
fn respell<'a>(name: &mut String, columns: &'a [Column]) -> Option<&'a Column> {
    let column = find(name, columns)?;
    if *name != column.name {
        name.clone_from(&column.name);
    }
    Some(column)
}

/// Adds the implicit index of each foreign key that no index covers.
fn add_implicit_indexes(table: &mut Table, server: &Server) {
    let mut implicit = Vec::new();
    for (position, key) in table.foreign_keys.iter().enumerate() {
        if !is_served(position, key, table, server) {
            let columns = key.columns.iter().map(String::as_str);
            implicit.push(Index::new(&*key.name, IndexKind::Plain, columns));
        }
    }
    table.indexes.extend(implicit);
}

/// Whether an index starts with the key's columns. The implicit index of a longer foreign key, or
/// of a later one on the same columns, counts too.
fn is_served(position: usize, key: &ForeignKey, table: &Table, server: &Server) -> bool {
    let mut indexes = table.primary_key.iter().chain(&table.indexes);
    if indexes.any(|index| serves(index, key, server)) {
        return true;
    }
    table.foreign_keys.iter().enumerate().any(|(other_position, other)| {
        let is_longer = other.columns.len() > key.columns.len();
        let is_later = other_position > position;
        other.columns.starts_with(&key.columns) && (is_longer || is_later)
    })
}

/// Whether the index is a B-tree that starts with the key's whole columns.
fn serves(index: &Index, key: &ForeignKey, server: &Server) -> bool {
    let is_tree = !matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial)
        && index.method.as_deref() != Some("HASH");
    if !is_tree || index.parts.len() < key.columns.len() {
        return false;
    }
    index.parts.iter().zip(&key.columns).all(|(part, column)| {
        let is_same_column = matches!(&part.key, IndexKey::Column(name) if name == column);
        // Only MariaDB can use a descending index for a foreign key.
        let has_usable_order = !part.descending || server.is_mariadb();
        is_same_column && part.prefix.is_none() && has_usable_order
    })
}
