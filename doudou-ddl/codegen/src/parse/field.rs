//! Parses a struct field into a column.

use doudou_build::syntax::{ItemId, ModuleId, docs, ident_text, segments_of};
use doudou_model::declared::{Auto, Column, DefaultValue, Generated, Type};
use proc_macro2::{Literal, TokenTree};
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
    /// A column whose type has names that must be resolved before [`Field::finish`].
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
    /// The field's name, without `r#`.
    pub(super) ident: String,
    pub(super) column: Column,
    /// The spans of the valid attributes, except those of indexes. They also show which flags are
    /// set, such as `skip`.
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

    let mut field = Box::new(Field::new(ident_text(ident), place));
    for item in &items {
        field.read_item(item, problems);
    }
    if field.spans.get("skip").is_some() || sqlx.skip {
        return None;
    }

    let embed_attribute = field.spans.get("embed");
    if embed_attribute.is_some() || sqlx.flatten {
        reject_column_attributes(&field.ident, &items, problems);
        let path = embedded_path(module, &syntax.ty);
        return Some(MemberSyntax::Embed(path, embed_attribute.unwrap_or(place)));
    }

    let name_item = items.iter().find(|item| item.name == "name");
    let stated_name = name_item.and_then(|item| item.text(problems));
    let name = choose_column_name(&field.ident, place, stated_name, &sqlx, rule, problems);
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

    // With `#[sqlx(try_from)]`, the column holds the type that the field is converted from.
    let stored_type = sqlx.try_from.as_ref().unwrap_or(&syntax.ty);
    match TypeSyntax::read(module, stored_type) {
        TypeSyntax::Known(rust) => {
            field.finish(rust, problems);
            Some(MemberSyntax::Column(field))
        }
        unresolved => Some(MemberSyntax::Unresolved(field, unresolved)),
    }
}

/// Reports the first attribute of the embedding field `ident` that only a column can have.
fn reject_column_attributes(ident: &str, items: &[Item], problems: &mut Vec<Problem>) {
    let Some(item) = items.iter().find(|item| item.name != "embed" && item.name != "deleted")
    else {
        return;
    };
    let message = format!("`{ident}` is embedded and can't have column attributes");
    let place = if matches!(item.value, Value::List(_)) { item.place } else { item.value_place() };
    let help = "move the attribute to a field of the embedded struct";
    problems.push(Problem::error(place, message).help(help));
}

/// Returns the path of an embedding field's type. It is empty if the type is no plain path.
fn embedded_path(module: ModuleId, ty: &syn::Type) -> Declared<Vec<String>> {
    let segments = match ty {
        syn::Type::Path(path) if path.qself.is_none() => segments_of(&path.path),
        _ => Vec::new(),
    };
    Declared { value: segments, place: types::place_of(module, ty) }
}

impl Field {
    /// Creates a field without attributes. `place` is the span of its name.
    fn new(ident: String, place: SourceSpan) -> Self {
        Self {
            ident,
            column: Column::default(),
            spans: Spans::new(place),
            indexes: Vec::new(),
            references: Vec::new(),
            check: None,
            reads_zero: None,
        }
    }

    /// Applies one argument of `#[dd(…)]` to the field.
    fn read_item(&mut self, item: &Item, problems: &mut Vec<Problem>) {
        if let Some(kind) = index::kind(&item.name) {
            // An index is large, and a field rarely has two.
            self.indexes.reserve_exact(1);
            self.indexes.push(IndexSyntax::on_field(item, kind, problems));
            return;
        }

        let column = &mut self.column;
        let problems_before = problems.len();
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
            "default" => column.default = parse_default(item, problems),
            "fill" => column.fill = item.string(problems),
            "down" => column.down = parse_down(item, problems),
            "on_update" => column.on_update = item.string(problems),
            "extra" => column.extra = item.string(problems),
            "generated" => {
                let generated = |expression| Generated { expression, stored: false };
                column.generated = item.string(problems).map(generated);
            }
            "check" => self.check = item.text(problems),
            "srid" => column.srid = item.number(problems),
            "auto" => column.auto = parse_auto(item, problems),
            "sequence" => column.sequence = item.string(problems),
            "tenant" => column.is_tenant = item.flag(problems),
            "unsigned" => column.unsigned = item.flag(problems),
            "zerofill" => column.zerofill = item.flag(problems),
            "invisible" => column.invisible = item.flag(problems),
            // Later steps find these flags in `spans`.
            "null" | "not_null" | "stored" | "embed" | "skip" => _ = item.flag(problems),
            "references" => self.references.extend(ReferenceSyntax::references(item, problems)),
            "fk" => self.references.extend(ReferenceSyntax::fk(item, problems)),
            // Other steps read the remaining attributes, such as `name` and `deleted`.
            _ => {}
        }

        // An invalid attribute counts as absent.
        if problems.len() == problems_before {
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

    /// Completes the column with the field's resolved type, and reports the attributes that
    /// contradict each other or the type.
    pub(super) fn finish(&mut self, rust: RustType, problems: &mut Vec<Problem>) {
        self.reads_zero = rust.reads_zero;
        self.column.renamed_labels = rust.renamed_labels;

        // With `#[sqlx(json)]`, the column is JSON whatever the Rust type is.
        if self.column.ty != Type::Json {
            match rust.values {
                Ok(ty) => self.column.ty = ty,
                Err(problem) if self.needs_rust_type() => problems.push(*problem),
                // `type = "…"` states the column's type, so any Rust type is accepted.
                Err(_) => {}
            }
        }

        self.set_nullable(rust.nullable, problems);
        self.set_stored(problems);
        self.check_fill(problems);
        self.check_null_default(problems);
    }

    /// Makes the column nullable if the field is an `Option`, unless `null` or `not_null` decides.
    fn set_nullable(&mut self, is_option: bool, problems: &mut Vec<Problem>) {
        let null = self.spans.get("null");
        let not_null = self.spans.get("not_null");
        self.column.nullable = (is_option || null.is_some()) && not_null.is_none();
        if let (Some(place), Some(_)) = (null, not_null) {
            problems.push(self.error(
                place,
                "has both `null` and `not_null`",
                "keep one of the two",
            ));
        }
    }

    /// Applies `stored` to a generated column, and reports it on any other column.
    fn set_stored(&mut self, problems: &mut Vec<Problem>) {
        let Some(place) = self.spans.get("stored") else { return };
        if let Some(generated) = &mut self.column.generated {
            generated.stored = true;
        } else {
            let help = "write `generated = \"…\"` beside it";
            problems.push(self.error(place, "isn't computed", help));
        }
    }

    /// Reports a `fill` on a column that the database computes, and the first column in `down` that
    /// `fill` doesn't mention.
    fn check_fill(&self, problems: &mut Vec<Problem>) {
        let column = &self.column;
        let is_computed = column.auto.is_some() || column.generated.is_some();
        if is_computed && let Some(place) = self.spans.get("fill") {
            problems.push(self.error(place, "gets its values from the database", "remove `fill`"));
        }

        let fill = column.fill.as_deref().unwrap_or_default().to_lowercase();
        let unread = column.down.iter().find(|(old, _)| !fill.contains(&old.to_lowercase()));
        if let Some((old, _)) = unread {
            let what = format!("has no `fill` that reads `{old}`");
            let help = "`down` is the way back of a `fill`";
            problems.push(self.error(self.spans.of("down"), &what, help));
        }
    }

    /// Reports a default of `NULL` on a column that isn't nullable.
    fn check_null_default(&self, problems: &mut Vec<Problem>) {
        let column = &self.column;
        // `has_default` doesn't count `NULL`.
        let defaults_to_null = column.default.is_some() && !column.has_default();
        if defaults_to_null && !column.nullable {
            let help = "make the field an `Option`, or give another default";
            problems.push(self.error(self.spans.of("default"), "is not nullable", help));
        }
    }

    /// Creates an error whose message is the column's name followed by `what`.
    fn error(&self, place: SourceSpan, what: &str, help: &str) -> Problem {
        Problem::error(place, format!("`{}` {what}", self.column.name)).help(help)
    }
}

/// Parses `down(price = "cents / 100.0")` into pairs of an old column's name and its SQL.
fn parse_down(item: &Item, problems: &mut Vec<Problem>) -> Vec<(String, String)> {
    let pieces = item.list("old_column = \"…\"", problems);
    let mut old_columns = Vec::new();
    for column in super::syntax::items_of(item.place.module, pieces, problems) {
        if let Some(sql) = column.string(problems) {
            old_columns.push((column.name, sql));
        }
    }
    old_columns
}

/// Parses `auto`, `auto = "always"` or `auto = "serial"`.
fn parse_auto(item: &Item, problems: &mut Vec<Problem>) -> Option<Auto> {
    // The error of `string` is discarded: `auto` alone is valid, and the help below lists all forms.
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
fn parse_default(item: &Item, problems: &mut Vec<Problem>) -> Option<DefaultValue> {
    let Value::Assigned(tokens) = &item.value else {
        item.refuse("takes a value", "write `default = 0` or `default = \"'jack'\"`", problems);
        return None;
    };
    if let Some(sql) = text(item.place.module, tokens) {
        return Some(DefaultValue::Sql(sql.value));
    }

    let value = match &tokens[..] {
        [TokenTree::Punct(minus), TokenTree::Literal(literal)] if minus.as_char() == '-' => {
            number_default("-", literal)
        }
        [TokenTree::Literal(literal)] => number_default("", literal),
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

/// Converts a number literal to a default. Returns `None` for a number with a suffix, such as
/// `1u8`, and for any other literal.
fn number_default(sign: &str, literal: &Literal) -> Option<DefaultValue> {
    let digits = match Lit::new(literal.clone()) {
        Lit::Int(number) if number.suffix().is_empty() => number.base10_digits().to_owned(),
        Lit::Float(number) if number.suffix().is_empty() => number.base10_digits().to_owned(),
        _ => return None,
    };
    Some(DefaultValue::Number(format!("{sign}{digits}")))
}

/// Returns the name `stated` by `#[dd(name)]`, or else the name after sqlx's `rename` or
/// `rename_all`, or else one derived from the field's name `ident`.
///
/// Reports a stated name that differs from sqlx's, because sqlx wouldn't find that column.
fn choose_column_name(
    ident: &str,
    place: SourceSpan,
    stated: Option<Declared<String>>,
    sqlx: &sqlx::Child,
    rule: Option<RenameRule>,
    problems: &mut Vec<Problem>,
) -> Declared<String> {
    let sqlx_name = match (&sqlx.rename, rule) {
        (Some((name, span)), _) => {
            Some(Declared { value: name.clone(), place: SourceSpan::new(place.module, *span) })
        }
        (None, Some(rule)) => Some(Declared { value: rule.apply(ident), place }),
        (None, None) => None,
    };

    if let (Some(stated), Some(sqlx_name)) = (&stated, &sqlx_name)
        && stated.value != sqlx_name.value
    {
        let message =
            format!("sqlx looks for a column `{}`, not for `{}`", sqlx_name.value, stated.value);
        let help =
            format!("remove this attribute and write `#[sqlx(rename = \"{}\")]`", stated.value);
        let problem = Problem::error(stated.place, message).also(sqlx_name.place, "sqlx's name");
        problems.push(problem.help(help));
    }

    stated.or(sqlx_name).unwrap_or_else(|| Declared { value: column_name(ident), place })
}
