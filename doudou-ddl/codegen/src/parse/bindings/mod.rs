//! The Rust side of each table: the paths, fields and types that generated code has to name.
#![allow(missing_debug_implementations, reason = "only the `doudou` command uses these types")]

mod deleted;
mod types;

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use doudou_build::syntax::{ItemId, ModuleId, docs, hold, ident_text};
use syn::Visibility;

pub(crate) use deleted::Marking;
pub use deleted::{Mark, copied_key};
pub(crate) use types::{Conversion, Storage, ValueType};

use super::field::{Field, Member};
use super::problem::{Problem, SourceSpan, locate_all};
use super::reader::{Gaps, Reader};
use super::registry::{Target, attribute_items};
use super::syntax::Item;
use super::{Diagnostics, ParseError, check, files, manifest, snake_case, sqlx, table};
use doudou_model::declared::Table;
use doudou_model::declared::names::same_name;

/// Stands for the table prefix in names. The real prefix is known at run time only.
pub const PREFIX: &str = "\0";

/// A parsed domain. It is complete only if `diagnostics` has no errors.
pub struct Bindings {
    pub tables: Vec<TableBinding>,
    /// The enums and newtypes that columns hold.
    pub(crate) values: Vec<ValueType>,
    pub diagnostics: Diagnostics,
    /// The files that the result depends on.
    pub(crate) inputs: Vec<PathBuf>,
    /// Whether the package needs the tables of jobs too.
    pub(crate) has_jobs: bool,
    /// Whether the package also needs the table of logins.
    pub(crate) has_logins: bool,
    /// Whether the package also needs the tables of topics.
    pub(crate) has_topics: bool,
    /// Whether the package forbids a lint of rustdoc.
    pub(crate) forbids_doc_lints: bool,
    /// The patterns of the tables that another program owns.
    pub(crate) external_tables: Vec<String>,
}

/// A table and its struct.
pub struct TableBinding {
    /// The definition, with [`PREFIX`] in its names.
    pub table: Table,
    /// Name of the generated module, without `r#`.
    pub module: String,
    /// Whether the struct is `pub`.
    pub(crate) public: bool,
    /// The struct's `Debug` and `Clone` derives, if any. Its fields implement these traits too.
    pub(crate) derives: Vec<String>,
    pub(crate) docs: String,
    pub layout: Layout,
    /// One field per column, in column order.
    pub fields: Vec<FieldBinding>,
}

/// A field that is a column.
pub struct FieldBinding {
    /// The identifier, with `r#` if it has one.
    pub ident: String,
    /// The path of the struct that declares the field. It may be embedded in the table's struct.
    pub(crate) owner: String,
    /// Name of the column's constant.
    pub(crate) constant: String,
    /// The path from the row to the field: `audit.created_at`.
    pub access: String,
    /// The column's Rust type, spelled so that it resolves anywhere in the crate.
    pub ty: String,
    pub(crate) conversion: Conversion,
    pub(crate) docs: String,
    /// Whether the field has `#[dd(deleted)]`.
    pub deleted: bool,
    /// The details of `deleted` or `set_on_delete`.
    pub(crate) marking: Option<Marking>,
    /// Whether the field has `local_time`.
    pub local_time: bool,
}

impl FieldBinding {
    /// Whether a soft delete writes the field.
    #[must_use]
    pub fn is_set_on_delete(&self) -> bool {
        self.marking.is_some()
    }
}

/// A struct, and the source of each of its fields.
pub struct Layout {
    pub path: String,
    pub(crate) fields: Vec<(String, FieldSource)>,
}

/// The source of a field's value when a row is read.
pub(crate) enum FieldSource {
    /// The field is read from the next column of the row.
    Column(Conversion),
    Embedded(Layout),
    /// `Default::default()`: the field is skipped, or shadowed by a field of an outer struct.
    Default,
}

/// Reads a domain as [`parse`](super::parse) does, with the details that code generation needs.
pub fn read(domain: &Path) -> Result<Bindings, ParseError> {
    let mut reader = Reader::new(domain, files::Syntax::Keep)?;
    let structs = reader.tables();

    // The checks get tables without a prefix, so that no message contains the placeholder.
    let mut drafts = table::assemble(&mut reader, &structs, "");
    let rounds_decimals = manifest::rounds_decimals(domain);
    check(&mut drafts, manifest::database(domain), rounds_decimals, &mut reader.problems);
    let mut problems = std::mem::take(&mut reader.problems);

    // The generated code needs the placeholder. This second pass only repeats known problems.
    let drafts = table::assemble(&mut reader, &structs, PREFIX);
    reader.problems.clear();

    let mut binder = Binder { reader, values: BTreeMap::new(), columns: HashSet::new() };
    let mut tables: Vec<TableBinding> = Vec::new();
    let mut module_names = HashSet::new();
    let mut table_names = HashSet::new();
    for ((id, _), draft) in structs.iter().zip(drafts) {
        let syn::Item::Struct(item) = &*binder.reader.modules.item(*id) else { continue };
        let module = snake_case(&draft.ident);
        let is_new_module = module_names.insert(module.clone());
        // Two structs for one table have been reported already.
        let is_new_table = table_names.insert(draft.table.full_name());
        if is_new_table && !is_new_module {
            let span = SourceSpan::new(id.0, item.ident.span());
            let message = format!("two tables would share the generated module `{module}`");
            binder.error(span, message, "rename one struct; `#[dd(name = \"…\")]` keeps its table");
        }

        let mut fields = Vec::new();
        binder.columns.clear();
        let Some(layout) = binder.layout(&[*id], "", &[], &mut fields) else { continue };
        binder.check_markings(&draft.table, &fields);

        let public = matches!(item.vis, Visibility::Public(_));
        let docs = docs(&item.attrs);
        let derives = derives(&item.attrs);
        tables.push(TableBinding {
            table: draft.table,
            module,
            public,
            derives,
            docs,
            layout,
            fields,
        });
    }

    // Views come last. A sync leaves them out, and each table must keep its position then.
    tables.sort_by_key(|binding| binding.table.is_view);

    problems.append(&mut binder.reader.problems);
    let inputs = binder.reader.modules.sources.watched().map(Path::to_owned).collect();
    let mut modules = binder.reader.modules;
    let found = locate_all(problems, &mut modules);
    let diagnostics = Diagnostics::new(modules.sources, found);
    Ok(Bindings {
        has_jobs: manifest::has_jobs(domain),
        has_logins: manifest::has_logins(domain),
        has_topics: manifest::has_topics(domain),
        forbids_doc_lints: manifest::forbids_doc_lints(domain),
        external_tables: manifest::external_tables(domain),
        tables,
        values: binder.values.into_values().flatten().collect(),
        diagnostics,
        inputs,
    })
}

/// Returns those of `Debug` and `Clone` that a struct derives.
fn derives(attributes: &[syn::Attribute]) -> Vec<String> {
    let lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    let tokens =
        lists.filter(|list| list.path.is_ident("derive")).flat_map(|list| list.tokens.clone());
    tokens
        .map(|token| token.to_string())
        .filter(|name| name == "Debug" || name == "Clone")
        .collect()
}

/// The struct that declares a field: that of the table, or an embedded one.
struct Owner<'a> {
    module: ModuleId,
    /// The path by which the rest of the crate names the struct.
    path: &'a str,
    /// The path from the row to the struct, such as `audit.`. Empty for the table's own struct.
    access: &'a str,
}

/// The state while the Rust side of the tables is collected.
struct Binder {
    reader: Reader,
    /// The domain types seen in columns; `None` if no implementation is generated.
    values: BTreeMap<ItemId, Option<ValueType>>,
    /// The lower-case names of the current table's columns so far.
    columns: HashSet<String>,
}

impl Binder {
    fn error(&mut self, span: SourceSpan, message: String, help: &str) {
        self.reader.problems.push(Problem::error(span, message).help(help));
    }

    /// Returns the path by which the rest of the crate names an item.
    fn path(&mut self, id: ItemId, ident: &syn::Ident) -> String {
        self.reader.modules.reach(id).unwrap_or_else(|| {
            self.error(
                SourceSpan::new(id.0, ident.span()),
                format!("the generated ORM cannot name `{ident}`: it is private"),
                "make it and its module `pub` or `pub(crate)`, or re-export it with `pub use`",
            );
            ident.to_string()
        })
    }

    fn require_visible(&mut self, module: ModuleId, field: &syn::Field) {
        if matches!(field.vis, Visibility::Inherited) {
            self.error(
                SourceSpan::new(module, syn::spanned::Spanned::span(&field.ty)),
                "the generated ORM cannot use a private field".to_owned(),
                "make the field `pub` or `pub(crate)`",
            );
        }
    }

    /// Describes the last struct of `chain` and appends its columns to `columns`.
    ///
    /// `chain` begins with the table's struct, and each struct in it embeds the next. `shadowed` has
    /// the columns of the outer structs. `access` is that of [`Owner`].
    fn layout(
        &mut self,
        chain: &[ItemId],
        access: &str,
        shadowed: &[&str],
        columns: &mut Vec<FieldBinding>,
    ) -> Option<Layout> {
        let (&id, outer) = chain.split_last()?;
        // A struct that contains itself has been reported already.
        if outer.contains(&id) {
            return None;
        }
        let (module, _) = id;
        let structure = self.reader.structure(id)?;
        let syn::Item::Struct(item) = &*self.reader.modules.item(id) else { return None };
        let mut layout = Layout { path: self.path(id, &item.ident), fields: Vec::new() };
        if structure.gaps == Gaps::Columns {
            // Fields and members no longer correspond.
            return Some(layout);
        }

        // The parsed struct has one member for each field that isn't skipped, in the same order.
        let mut members = structure.members.iter();
        for field in item.fields.iter().filter(|field| hold(&field.attrs)) {
            let ident = field.ident.as_ref()?;
            self.require_visible(module, field);
            let items =
                attribute_items(module, &field.attrs, Target::Field, &mut self.reader.problems);
            let is_skipped =
                items.iter().any(|item| item.name == "skip") || sqlx::child(&field.attrs).skip;
            let member = if is_skipped { None } else { members.next() };

            let source = match member {
                Some(Member::Embed(inner, _)) => {
                    let own = structure.columns().map(|(_, column)| column);
                    let shadowed: Vec<&str> = shadowed.iter().copied().chain(own).collect();
                    let chain = [chain, &[*inner]].concat();
                    let access = format!("{access}{ident}.");
                    let inner = self.layout(&chain, &access, &shadowed, columns);
                    inner.map_or(FieldSource::Default, FieldSource::Embedded)
                }
                Some(Member::Column(parsed))
                    if !shadowed.iter().any(|name| same_name(name, &parsed.column.name)) =>
                {
                    let owner = Owner { module, path: &layout.path, access };
                    let binding = self.bind_field(&owner, field, ident, &items, parsed, columns);
                    let conversion = binding.conversion.clone();
                    columns.push(binding);
                    FieldSource::Column(conversion)
                }
                _ => FieldSource::Default,
            };
            layout.fields.push((ident.to_string(), source));
        }
        Some(layout)
    }

    /// Describes a field that is a column. `items` are the arguments of its `#[dd(…)]`, and
    /// `earlier` has the table's columns so far.
    fn bind_field(
        &mut self,
        owner: &Owner<'_>,
        field: &syn::Field,
        ident: &syn::Ident,
        items: &[Item],
        parsed: &Field,
        earlier: &[FieldBinding],
    ) -> FieldBinding {
        let marking = self.marking(items, parsed);
        let local_time = match items.iter().find(|item| item.name == "local_time") {
            Some(item) => item.flag(&mut self.reader.problems),
            None => false,
        };

        let constant = ident_text(ident).to_uppercase();
        // Two fields for one column have been reported already.
        let is_new_column = self.columns.insert(parsed.column.name.to_lowercase());
        if is_new_column && earlier.iter().any(|other| other.constant == constant) {
            self.error(
                SourceSpan::new(owner.module, ident.span()),
                format!("two columns would share the generated constant `{constant}`"),
                "rename one field; `#[dd(name = \"…\")]` keeps its column",
            );
        }

        let (ty, conversion) = if parsed.is_refused() {
            (String::new(), Conversion::None)
        } else {
            self.field_type(owner.module, field)
        };
        FieldBinding {
            ident: ident.to_string(),
            owner: owner.path.to_owned(),
            constant,
            access: format!("{}{ident}", owner.access),
            ty,
            conversion,
            docs: docs(&field.attrs),
            deleted: items.iter().any(|item| item.name == "deleted"),
            local_time,
            marking,
        }
    }
}
