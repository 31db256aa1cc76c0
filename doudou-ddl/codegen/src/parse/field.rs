//! Parses a struct field into a column.

use doudou_build::syntax::{ItemId, ModuleId, docs, ident_text, segments_of};
use doudou_model::declared::{Auto, Column, DefaultValue, Generated, Type};
use proc_macro2::TokenTree;
use syn::Lit;

use super::index::{self, IndexSyntax};
use super::names::{RenameRule, column_name};
use super::problem::{Declared, Problem, SourceSpan};
use super::reference::ReferenceSyntax;
use super::registry::{Target, attribute_items};
use super::spans::Spans;
use super::syntax::{Item, Value, text};
use super::types::{RustType, TypeSyntax};
use super::{sqlx, types};

/// A field before the names in its type are resolved.
pub(super) enum MemberSyntax {
    /// A column whose type has only built-in names.
    Column(Box<Field>),
    Unresolved(Box<Field>, TypeSyntax),
    /// The path of an embedded struct, and the attribute that embeds it.
    Embed(Declared<Vec<String>>, SourceSpan),
}

/// The contribution of a field to its table.
#[derive(Debug)]
pub(super) enum Member {
    Column(Box<Field>),
    /// An embedded struct, whose fields become columns at this position.
    Embed(ItemId, SourceSpan),
}

/// A column with the keys and constraints declared on its field.
#[derive(Debug)]
pub(super) struct Field {
    pub(super) ident: String,
    pub(super) column: Column,
    pub(super) spans: Spans,
    pub(super) indexes: Vec<IndexSyntax>,
    pub(super) references: Vec<ReferenceSyntax>,
    pub(super) check: Option<Declared<String>>,
    /// See [`RustType::reads_zero`].
    pub(super) reads_zero: Option<bool>,
}

/// Parses a field. `rule` is the struct's `#[sqlx(rename_all)]`. Returns `None` if the field adds
/// no column.
pub(super) fn read(
    module: ModuleId,
    syntax: &syn::Field,
    rule: Option<RenameRule>,
    problems: &mut Vec<Problem>,
) -> Option<MemberSyntax> {
    let ident = syntax.ident.as_ref()?;
    let place = SourceSpan::new(module, ident.span());
    let sqlx = sqlx::child(&syntax.attrs);
    let items = attribute_items(module, &syntax.attrs, Target::Field, problems);
    let mut field = Box::new(Field {
        ident: ident_text(ident),
        column: Column::default(),
        spans: Spans::new(place),
        indexes: Vec::new(),
        references: Vec::new(),
        check: None,
        reads_zero: None,
    });
    items.iter().for_each(|item| field.read_item(item, problems));
    if field.spans.get("skip").is_some() || sqlx.skip {
        return None;
    }
    if let Some(place) = field.spans.get("embed").or(sqlx.flatten.then_some(place)) {
        if let Some(item) = items.iter().find(|item| item.name != "embed" && item.name != "deleted")
        {
            let message = format!("`{}` is embedded and can't have column attributes", field.ident);
            let at =
                if matches!(item.value, Value::List(_)) { item.place } else { item.value_place() };
            let help = "move the attribute to a field of the embedded struct";
            problems.push(Problem::error(at, message).help(help));
        }
        let value = match &syntax.ty {
            syn::Type::Path(path) if path.qself.is_none() => segments_of(&path.path),
            _ => Vec::new(),
        };
        let path = Declared { value, place: types::place_of(module, &syntax.ty) };
        return Some(MemberSyntax::Embed(path, place));
    }
    let stated = items.iter().find(|item| item.name == "name").and_then(|item| item.text(problems));
    let name = name(&field.ident, place, stated, &sqlx, rule, problems);
    field.column.name = name.value;
    field.spans.whole = name.place;
    field.spans.set("type", types::place_of(module, &syntax.ty));
    if !field.column.is_comment_stated {
        field.column.comment = docs(&syntax.attrs);
    }
    if sqlx.json {
        field.column.ty = Type::Json;
    }
    // The declared type of such a field is `Json`, so later steps can't know that it holds a list.
    if types::is_json_list(&syntax.ty, sqlx.json) {
        field.column.default = field.column.default.as_ref().map(DefaultValue::for_json_list);
    }
    Some(match TypeSyntax::read(module, sqlx.try_from.as_ref().unwrap_or(&syntax.ty)) {
        TypeSyntax::Known(rust) => {
            field.finish(rust, problems);
            MemberSyntax::Column(field)
        }
        ty => MemberSyntax::Unresolved(field, ty),
    })
}

impl Field {
    fn read_item(&mut self, item: &Item, problems: &mut Vec<Problem>) {
        if let Some(kind) = index::kind(&item.name) {
            // An index is large, and a field rarely has two.
            self.indexes.reserve_exact(1);
            self.indexes.push(IndexSyntax::on_field(item, kind, problems));
            return;
        }
        let column = &mut self.column;
        let before = problems.len();
        match &*item.name {
            "rename_from" => {
                (column.renamed_from, column.earlier_names) = item.first_and_rest(problems);
            }
            "comment" => {
                column.comment = item.string(problems).unwrap_or_default();
                column.is_comment_stated = true;
            }
            "charset" => column.charset = item.string(problems),
            "collation" => column.collation = item.string(problems),
            "type" => column.sql_type = item.string(problems),
            "default" => column.default = default(item, problems),
            "fill" => column.fill = item.string(problems),
            "down" => column.down = down(item, problems),
            "on_update" => column.on_update = item.string(problems),
            "extra" => column.extra = item.string(problems),
            "generated" => {
                let generated = |expression| Generated { expression, stored: false };
                column.generated = item.string(problems).map(generated);
            }
            "check" => self.check = item.text(problems),
            "srid" => column.srid = item.number(problems),
            "auto" => column.auto = auto(item, problems),
            "sequence" => column.sequence = item.string(problems),
            "tenant" => column.is_tenant = item.flag(problems),
            "unsigned" => column.unsigned = item.flag(problems),
            "zerofill" => column.zerofill = item.flag(problems),
            "invisible" => column.invisible = item.flag(problems),
            "null" | "not_null" | "stored" | "embed" | "skip" => _ = item.flag(problems),
            "references" => self.references.extend(ReferenceSyntax::references(item, problems)),
            "fk" => self.references.extend(ReferenceSyntax::fk(item, problems)),
            _ => {}
        }
        if problems.len() == before {
            self.spans.record(item);
        }
    }

    /// Whether the column's type follows from the Rust type.
    pub(super) fn needs_rust_type(&self) -> bool {
        self.column.sql_type.is_none() && self.column.ty != Type::Json
    }

    /// Whether the Rust type was rejected, so that further errors would be no help.
    pub(super) fn is_refused(&self) -> bool {
        self.column.sql_type.is_none() && self.column.ty == Type::Native
    }

    /// Completes the column with the field's resolved type.
    pub(super) fn finish(&mut self, rust: RustType, problems: &mut Vec<Problem>) {
        self.reads_zero = rust.reads_zero;
        self.column.renamed_labels = rust.renamed_labels;
        match rust.values {
            _ if self.column.ty == Type::Json => {}
            Ok(ty) => self.column.ty = ty,
            Err(problem) => problems.extend(self.needs_rust_type().then_some(*problem)),
        }
        let Self { column, spans, .. } = self;
        let mut refuse = |place, what: &str, help: &str| {
            problems.push(Problem::error(place, format!("`{}` {what}", column.name)).help(help));
        };
        let null = spans.get("null");
        let not_null = spans.get("not_null");
        column.nullable = (rust.nullable || null.is_some()) && not_null.is_none();
        if let (Some(null), Some(_)) = (null, not_null) {
            refuse(null, "has both `null` and `not_null`", "keep one of the two");
        }
        match (spans.get("stored"), &mut column.generated) {
            (Some(place), None) => {
                refuse(place, "isn't computed", "write `generated = \"…\"` beside it");
            }
            (Some(_), Some(generated)) => generated.stored = true,
            (None, _) => {}
        }
        if let Some(place) =
            spans.get("fill").filter(|_| column.auto.is_some() || column.generated.is_some())
        {
            refuse(place, "gets its values from the database", "remove `fill`");
        }
        let fill = column.fill.as_deref().unwrap_or_default().to_lowercase();
        if let Some((old, _)) =
            column.down.iter().find(|(old, _)| !fill.contains(&old.to_lowercase()))
        {
            refuse(
                spans.of("down"),
                &format!("has no `fill` that reads `{old}`"),
                "`down` is the way back of a `fill`",
            );
        }
        if column.default.is_some() && !column.has_default() && !column.nullable {
            let help = "make the field an `Option`, or give another default";
            refuse(spans.of("default"), "is not nullable", help);
        }
    }
}

/// Parses `down(price = "cents / 100.0")`.
fn down(item: &Item, problems: &mut Vec<Problem>) -> Vec<(String, String)> {
    let pieces = item.list("old_column = \"…\"", problems);
    let columns = super::syntax::items_of(item.place.module, pieces, problems);
    columns
        .iter()
        .filter_map(|column| Some((column.name.clone(), column.string(problems)?)))
        .collect()
}

/// Parses `auto`, `auto = "always"` or `auto = "serial"`.
fn auto(item: &Item, problems: &mut Vec<Problem>) -> Option<Auto> {
    let word = item.string(&mut Vec::new()).map(|word| word.to_lowercase());
    match (&item.value, word.as_deref()) {
        (Value::Nothing, _) => Some(Auto::ByDefault),
        (_, Some("always")) => Some(Auto::Always),
        (_, Some("serial")) => Some(Auto::Serial),
        _ => {
            let help = "write `auto` alone, `auto = \"always\"` or `auto = \"serial\"`";
            item.refuse("doesn't take this value", help, problems);
            None
        }
    }
}

/// Parses `default = "'jack'"`, `default = 0`, `default = -1.5` or `default = true`.
fn default(item: &Item, problems: &mut Vec<Problem>) -> Option<DefaultValue> {
    let Value::Assigned(tokens) = &item.value else {
        item.refuse("takes a value", "write `default = 0` or `default = \"'jack'\"`", problems);
        return None;
    };
    if let Some(sql) = text(item.place.module, tokens) {
        return Some(DefaultValue::Sql(sql.value));
    }
    let number = |sign: &str, literal: &proc_macro2::Literal| {
        let digits = match Lit::new(literal.clone()) {
            Lit::Int(number) if number.suffix().is_empty() => number.base10_digits().to_owned(),
            Lit::Float(number) if number.suffix().is_empty() => number.base10_digits().to_owned(),
            _ => return None,
        };
        Some(DefaultValue::Number(format!("{sign}{digits}")))
    };
    let value = match &tokens[..] {
        [TokenTree::Punct(minus), TokenTree::Literal(literal)] if minus.as_char() == '-' => {
            number("-", literal)
        }
        [TokenTree::Literal(literal)] => number("", literal),
        [TokenTree::Ident(ident)] if ident == "true" || ident == "false" => {
            Some(DefaultValue::Bool(ident == "true"))
        }
        _ => None,
    };
    if value.is_none() {
        let help = "write a number, `true`, `false`, or SQL in quotes: `default = \"'jack'\"`";
        item.refuse("takes a value", help, problems);
    }
    value
}

/// Determines the column name and checks that sqlx uses the same name.
fn name(
    ident: &str,
    place: SourceSpan,
    stated: Option<Declared<String>>,
    sqlx: &sqlx::Child,
    rule: Option<RenameRule>,
    problems: &mut Vec<Problem>,
) -> Declared<String> {
    let renamed = match (&sqlx.rename, rule) {
        (Some((name, span)), _) => {
            Some(Declared { value: name.clone(), place: SourceSpan::new(place.module, *span) })
        }
        (None, Some(rule)) => Some(Declared { value: rule.apply(ident), place }),
        (None, None) => None,
    };
    if let (Some(name), Some(renamed)) = (&stated, &renamed)
        && name.value != renamed.value
    {
        let message =
            format!("sqlx looks for a column `{}`, not for `{}`", renamed.value, name.value);
        problems.push(Problem::error(name.place, message).also(renamed.place, "sqlx's name").help(
            format!("remove this attribute and write `#[sqlx(rename = \"{}\")]`", name.value),
        ));
    }
    stated.or(renamed).unwrap_or_else(|| Declared { value: column_name(ident), place })
}
