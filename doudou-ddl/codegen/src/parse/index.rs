//! Parses the attributes `pk`, `index`, `unique`, `fulltext` and `spatial`.

use doudou_model::declared::{Deferral, Index, IndexKey, IndexKind, IndexPart};
use proc_macro2::TokenTree;

use super::key_part::{self, PartSyntax};
use super::problem::{Declared, Problem, SourceSpan};
use super::registry::unknown_option;
use super::spans::Spans;
use super::syntax::{Item, Value, item, split};

/// An index declaration before its columns are resolved.
#[derive(Debug, Clone)]
pub(super) struct IndexSyntax {
    /// The options, without `parts` and `include`.
    pub(super) index: Index,
    pub(super) spans: Spans,
    /// Position of the field in the index. Default: 1.
    pub(super) order: u32,
    /// The key parts. A declaration on a field has exactly one, without a name.
    pub(super) parts: Vec<PartSyntax>,
    pub(super) include: Vec<Declared<String>>,
}

/// The position of an index attribute.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Site {
    Field,
    Struct,
}

/// The options that describe the key part of a field.
const OF_PART: &[&str] =
    &["order", "asc", "desc", "prefix", "collation", "ops", "nulls_first", "nulls_last"];

/// The kind of index that an item declares.
pub(super) fn kind(item: &str) -> Option<IndexKind> {
    Some(match item {
        "pk" => IndexKind::Primary,
        "index" => IndexKind::Plain,
        "unique" => IndexKind::Unique,
        "fulltext" => IndexKind::Fulltext,
        "spatial" => IndexKind::Spatial,
        _ => return None,
    })
}

impl IndexSyntax {
    fn new(kind: IndexKind, place: SourceSpan) -> Self {
        let index = Index { kind, ..Index::default() };
        let spans = Spans::new(place);
        Self { index, spans, order: 1, parts: Vec::new(), include: Vec::new() }
    }

    /// Parses an index attribute of a field.
    pub(super) fn on_field(item: &Item, kind: IndexKind, problems: &mut Vec<Problem>) -> Self {
        let mut index = Self::new(kind, item.place);
        let part = IndexPart::new(IndexKey::Column(String::new()));
        index.parts.push(PartSyntax { part, spans: Spans::new(item.place) });
        match &item.value {
            Value::Nothing => {}
            Value::List(group) => {
                let module = item.place.module;
                for option in super::syntax::items(module, group.stream(), problems) {
                    index.read_option(item, &option, Site::Field, problems);
                }
            }
            Value::Assigned(_) if kind != IndexKind::Primary => {
                index.read_short(item, problems);
            }
            Value::Assigned(_) | Value::Other(_) => {
                let help = format!("write `{0}` or `{0}(order = 2)`", item.name);
                item.refuse("takes its options in brackets", &help, problems);
            }
        }
        index
    }

    /// Parses the short form `index = "name,2,desc"`.
    fn read_short(&mut self, item: &Item, problems: &mut Vec<Problem>) {
        let Some(declared) = item.text(problems) else { return };
        let mut words = declared.value.split(',').map(str::trim);
        let name = words.next().unwrap_or_default().to_owned();
        let order = words.next().map(str::parse::<u32>);
        let sort = words.next();
        let has_extra_word = words.next().is_some();

        self.spans.set("name", declared.place);
        self.index.is_named = !name.is_empty();
        self.index.name = name;
        if let Some(Ok(order)) = order {
            self.order = order;
        }
        let is_descending = sort.is_some_and(|sort| sort.eq_ignore_ascii_case("desc"));
        for syntax in &mut self.parts {
            syntax.part.descending = is_descending;
        }

        let is_sort_known =
            is_descending || sort.is_none_or(|sort| sort.eq_ignore_ascii_case("asc"));
        if matches!(order, Some(Err(_))) || !is_sort_known || has_extra_word {
            problems.push(
                Problem::error(declared.place, "this isn't `name,order,asc|desc`")
                    .help(format!("write `{}(name = \"x\", order = 2, desc)`", item.name)),
            );
        }
    }

    /// Parses an index attribute of a struct. `pk(a, b)` may list its columns directly.
    pub(super) fn on_struct(
        item: &Item,
        kind: IndexKind,
        problems: &mut Vec<Problem>,
    ) -> Option<Self> {
        let module = item.place.module;
        let mut index = Self::new(kind, item.place);
        let example = match kind {
            IndexKind::Primary => "write `pk(a, b)`".to_owned(),
            _ => format!("write `{}(name = \"x\", columns(a, b))`", item.name),
        };
        let Value::List(group) = &item.value else {
            let message = format!("`{}` on a struct names no columns", item.name);
            problems.push(Problem::error(item.place, message).help(example));
            return None;
        };

        let pieces = split(group.stream());
        let lists_columns_directly =
            kind == IndexKind::Primary && !pieces.iter().any(|piece| is_column_list(piece));
        for piece in pieces {
            if lists_columns_directly && !is_option(&piece) {
                index.parts.extend(key_part::read(module, &piece, problems));
                continue;
            }
            match self::item(module, piece) {
                Ok(option) => index.read_option(item, &option, Site::Struct, problems),
                Err(place) => problems.push(
                    Problem::error(place, format!("`{}` takes options here", item.name))
                        .help(example.clone()),
                ),
            }
        }

        if index.parts.is_empty() {
            let message = format!("`{}` has no columns", item.name);
            problems.push(Problem::error(item.place, message).help(example));
            return None;
        }
        Some(index)
    }

    /// Applies one option of the index that `item` declares, or reports that it is invalid there.
    fn read_option(&mut self, item: &Item, option: &Item, site: Site, problems: &mut Vec<Problem>) {
        let on_field = site == Site::Field;
        let index = &mut self.index;
        self.spans.record(option);
        match &*option.name {
            "name" => {
                let name = option.string(problems);
                index.is_named = name.is_some();
                index.name = name.unwrap_or_default();
            }
            "method" => index.method = option.string(problems),
            "comment" => index.comment = option.string(problems).unwrap_or_default(),
            "parser" => index.parser = option.string(problems),
            "language" if index.kind == IndexKind::Fulltext => {
                index.language = option.string(problems);
            }
            "key_block_size" => index.key_block_size = option.number(problems),
            "across_tenants" => _ = option.flag(problems),
            "invisible" => index.invisible = option.flag(problems),
            "include" => self.include = key_part::names(option, problems),
            "options" => index.options = option.string(problems),
            "where" if index.kind != IndexKind::Primary => {
                index.condition = option.string(problems);
            }
            "nulls_not_distinct" | "constraint" | "deferrable" | "deferred" | "where"
                if !applies(&option.name, index.kind) =>
            {
                let message = format!("`{}` doesn't apply to `{}`", option.name, item.name);
                problems.push(
                    Problem::error(option.place, message).help("remove it, or write `unique`"),
                );
            }
            "nulls_not_distinct" => index.nulls_not_distinct = option.flag(problems),
            "constraint" => index.is_constraint = option.flag(problems),
            "deferrable" | "deferred" => defer(&mut index.deferral, option, problems),
            "columns" if !on_field => {
                for piece in option.list("a, b", problems) {
                    self.parts.extend(key_part::read(item.place.module, &piece, problems));
                }
            }
            "columns" => problems.push(
                Problem::error(option.place, "an index on a field covers that field")
                    .help("put the index on the struct to name its columns"),
            ),
            "order" if on_field => self.order = option.number(problems).unwrap_or(self.order),
            name if on_field && OF_PART.contains(&name) => {
                self.parts.iter_mut().for_each(|part| part.read_option(option, problems));
            }
            name if OF_PART.contains(&name) => problems.push(
                Problem::error(option.place, format!("`{name}` belongs to an index on a field"))
                    .help("write it after the column: `columns(a(10) desc, b)`"),
            ),
            _ if on_field => unknown_option(&item.name, option, &["columns"], problems),
            _ => unknown_option(&item.name, option, OF_PART, problems),
        }
    }
}

/// Whether an option of unique indexes applies to this kind of index.
fn applies(option: &str, kind: IndexKind) -> bool {
    kind == IndexKind::Unique || kind == IndexKind::Primary && option.starts_with("defer")
}

/// Applies `deferrable` or `deferred`. The latter implies the former.
pub(super) fn defer(deferral: &mut Deferral, option: &Item, problems: &mut Vec<Problem>) {
    if option.flag(problems) && *deferral != Deferral::Deferred {
        *deferral =
            if option.name == "deferred" { Deferral::Deferred } else { Deferral::Deferrable };
    }
}

/// Whether the tokens are `columns(…)`.
fn is_column_list(piece: &[TokenTree]) -> bool {
    matches!(piece, [TokenTree::Ident(name), TokenTree::Group(_)] if name == "columns")
}

/// Whether the tokens are an option such as `comment = …`. A single word, even
/// `invisible`, is a column name.
fn is_option(piece: &[TokenTree]) -> bool {
    match piece {
        [TokenTree::Ident(_), TokenTree::Punct(equals), ..] => equals.as_char() == '=',
        _ => false,
    }
}
