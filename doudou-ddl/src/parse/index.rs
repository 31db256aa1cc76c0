//! Parses the attributes `pk`, `index`, `unique`, `fulltext` and `spatial`.

use doudou_build::syntax::{ModuleId, ident_text};
use proc_macro2::{Delimiter, TokenTree};

use super::problem::{Declared, Problem, SourceSpan};
use super::registry::unknown_option;
use super::sql::expression;
use super::syntax::{Item, Value, extent, item, split, text};
use crate::model::IndexKind;

/// An index declaration before its columns are resolved.
#[derive(Debug, Clone)]
pub(super) struct IndexSyntax {
    pub(super) kind: IndexKind,
    pub(super) place: SourceSpan,
    pub(super) name: Option<Declared<String>>,
    /// Position of the field in the index. Default: 1.
    pub(super) order: u32,
    /// The key parts. A declaration on a field has exactly one.
    pub(super) parts: Vec<PartSyntax>,
    pub(super) method: Option<Declared<String>>,
    pub(super) parser: Option<Declared<String>>,
    pub(super) key_block_size: Option<Declared<u32>>,
    pub(super) comment: Option<Declared<String>>,
    pub(super) invisible: Option<SourceSpan>,
}

/// A part of an index.
#[derive(Debug, Clone)]
pub(super) struct PartSyntax {
    pub(super) place: SourceSpan,
    pub(super) key: KeySyntax,
    pub(super) prefix: Option<u32>,
    pub(super) descending: bool,
}

/// The column or expression of a key part.
#[derive(Debug, Clone)]
pub(super) enum KeySyntax {
    /// The field that carries the attribute.
    Field,
    /// A column name or a field name.
    Name(String),
    /// An SQL expression.
    Expression(String),
}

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
        Self {
            kind,
            place,
            name: None,
            order: 1,
            parts: Vec::new(),
            method: None,
            parser: None,
            key_block_size: None,
            comment: None,
            invisible: None,
        }
    }

    /// Parses an index attribute of a field.
    pub(super) fn on_field(item: &Item, kind: IndexKind, problems: &mut Vec<Problem>) -> Self {
        let mut index = Self::new(kind, item.place);
        index.parts.push(PartSyntax {
            place: item.place,
            key: KeySyntax::Field,
            prefix: None,
            descending: false,
        });
        match &item.value {
            Value::Nothing => {}
            Value::List(group) => {
                let module = item.place.module;
                for option in super::syntax::items(module, group.stream(), problems) {
                    index.read_option(item, &option, true, problems);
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
        self.name =
            Some(Declared { value: name, place: declared.place }).filter(|it| !it.value.is_empty());
        let order = words.next().map(str::parse);
        let sort = words.next();
        if let Some(Ok(order)) = order {
            self.order = order;
        }
        for part in &mut self.parts {
            part.descending = sort.is_some_and(|sort| sort.eq_ignore_ascii_case("desc"));
        }
        let sort_is_known = sort.is_none_or(|sort| {
            sort.eq_ignore_ascii_case("asc") || sort.eq_ignore_ascii_case("desc")
        });
        if matches!(order, Some(Err(_))) || !sort_is_known || words.next().is_some() {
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
        for piece in split(group.stream()) {
            let direct = kind == IndexKind::Primary && !is_option(&piece);
            match self::item(module, piece.clone()) {
                _ if direct => index.parts.extend(part(module, &piece, problems)),
                Ok(option) => index.read_option(item, &option, false, problems),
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

    fn read_option(
        &mut self,
        item: &Item,
        option: &Item,
        on_field: bool,
        problems: &mut Vec<Problem>,
    ) {
        match &*option.name {
            "name" if self.kind == IndexKind::Primary => {
                let message = "the primary key can't be named";
                problems.push(Problem::error(option.place, message).help("take `name` away"));
            }
            "name" => self.name = option.text(problems),
            "method" => self.method = option.text(problems),
            "comment" => self.comment = option.text(problems),
            "parser" => self.parser = option.text(problems),
            "key_block_size" => self.key_block_size = option.number(problems),
            "invisible" => self.invisible = option.flag(problems),
            "columns" if !on_field => match &option.value {
                Value::List(group) => {
                    for piece in split(group.stream()) {
                        self.parts.extend(part(item.place.module, &piece, problems));
                    }
                }
                _ => option.refuse("takes names in brackets", "write `columns(a, b)`", problems),
            },
            "order" if on_field => {
                self.order = option.number(problems).map_or(self.order, |order| order.value);
            }
            "prefix" if on_field => {
                let prefix = option.number(problems);
                self.parts.iter_mut().for_each(|part| {
                    part.prefix = prefix.as_ref().map(|prefix| prefix.value);
                    part.place = prefix.as_ref().map_or(part.place, |prefix| prefix.place);
                });
            }
            "asc" | "desc" if on_field => {
                let declared = option.flag(problems).is_some() && option.name == "desc";
                self.parts.iter_mut().for_each(|part| part.descending = declared);
            }
            "columns" => problems.push(
                Problem::error(option.place, "an index on a field covers that field")
                    .help("put the index on the struct to name its columns"),
            ),
            "order" | "prefix" | "asc" | "desc" => problems.push(
                Problem::error(
                    option.place,
                    format!("`{}` belongs to an index on a field", option.name),
                )
                .help("write it after the column: `columns(a(10) desc, b)`"),
            ),
            _ if on_field => unknown_option(&item.name, option, &["columns"], problems),
            _ => unknown_option(&item.name, option, &["order", "asc", "desc", "prefix"], problems),
        }
    }
}

/// Whether the tokens are an option such as `columns(…)` or `comment = …`. A single word, even
/// `invisible`, is a column name.
fn is_option(piece: &[TokenTree]) -> bool {
    match piece {
        [TokenTree::Ident(_), TokenTree::Punct(equals), ..] => equals.as_char() == '=',
        [TokenTree::Ident(name), TokenTree::Group(_)] => name == "columns",
        _ => false,
    }
}

/// Reads `a`, `b(10)`, `c desc`, `"group by"(5)`, `expr = "lower(a)"`.
pub(super) fn part(
    module: ModuleId,
    piece: &[TokenTree],
    problems: &mut Vec<Problem>,
) -> Option<PartSyntax> {
    let place = extent(module, piece, SourceSpan::new(module, proc_macro2::Span::call_site()));
    let bad = |place, problems: &mut Vec<Problem>| {
        let help = "write `a`, `a(10)`, `a desc`, `\"group by\"` or `expr = \"lower(a)\"`";
        problems.push(
            Problem::error(place, "expected a column or an expression of the index").help(help),
        );
    };
    let (key, mut rest) = match piece {
        [TokenTree::Ident(name), TokenTree::Punct(equals), value @ ..]
            if name == "expr" && equals.as_char() == '=' =>
        {
            let mut value = value.to_vec();
            let order = value.split_off(1.min(value.len()));
            let Some(declared) = text(module, &value) else {
                bad(place, problems);
                return None;
            };
            (KeySyntax::Expression(expression(&declared, problems)?), order)
        }
        [TokenTree::Ident(name), rest @ ..] => (KeySyntax::Name(ident_text(name)), rest.to_vec()),
        [TokenTree::Literal(_), rest @ ..] => match text(module, &piece[..1]) {
            Some(declared) => (KeySyntax::Name(declared.value), rest.to_vec()),
            None => {
                bad(place, problems);
                return None;
            }
        },
        _ => {
            bad(place, problems);
            return None;
        }
    };
    let mut prefix = None;
    if let Some(TokenTree::Group(group)) = rest.first()
        && group.delimiter() == Delimiter::Parenthesis
    {
        prefix = group.stream().to_string().parse().ok();
        if prefix.is_none() {
            bad(SourceSpan::new(module, group.span()), problems);
        }
        rest.remove(0);
    }
    let descending = match &rest[..] {
        [] => false,
        [TokenTree::Ident(order)] if order == "asc" || order == "desc" => order == "desc",
        other => {
            bad(extent(module, other, place), problems);
            false
        }
    };
    Some(PartSyntax { place, key, prefix, descending })
}
