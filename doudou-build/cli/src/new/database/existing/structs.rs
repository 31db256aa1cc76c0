//! Finds or generates the structs of the tables, and prepares them for an API.

use std::path::PathBuf;
use std::rc::Rc;

use doudou_build::syntax::segments_of;
use doudou_connect::settings::TIME_ZONE;
use doudou_connect::{Target, Variable, Zone};
use doudou_ddl::emit::{list_as_external, update_for_rows};
use doudou_ddl::model::Mapping;
use doudou_ddl::parse::bindings::{self, PREFIX, TableBinding};
use doudou_ddl::parse::{database, declare, has_wide_columns};
use doudou_link::tooling::attributes::{arguments, ends_with, find, string};
use doudou_link::tooling::paths;
use doudou_schema::declared::names::same_name;
use doudou_schema::declared::{Column, Described, Table, Type};
use doudou_text::dotenv::{Files, process};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::visit::Visit;
use syn::{Item, ItemImpl, ItemStruct};

use crate::arguments::crud::Conventions;
use crate::generate::tree::{Crates, Definition, Scope};
use crate::link::tokens::mentions;
use crate::new::database::conventions::{Recogniser, is_timestamp};
use crate::new::database::findings;
use crate::new::database::resource::{Resource, Role};
use crate::new::database::soft_delete::{deletes_without_zone, warn_of_marker};
use crate::new::database::source::ReadOnlyConnection;
use crate::new::database::{attributes, find_table, keep_with_references, name, omitted_prefix};
use crate::outcome::{Context, Failure, Result, failure};
use crate::project::Journal;
use crate::project::{Package, domain_path, domains};

/// The structs of a package's tables.
pub(super) struct Domain {
    /// The argument of `include_tables!`.
    pub(super) name: String,
    pub(super) tables: Vec<TableBinding>,
    path: PathBuf,
    settings: Files,
    /// The names of the tables whose structs this run has generated.
    added: Vec<String>,
    /// The code of those structs.
    code: String,
}

impl Domain {
    pub(super) fn read(package: &Package) -> Result<Self> {
        let folder = package.declarations().folder();
        let [given] = &domains(folder)[..] else {
            return Err(failure!(
                "the build script of {} must call `doudou_ddl::compile` once",
                package.declarations().name
            )
            .help("docs/guides/data-layer.md shows how to add the ORM"));
        };
        let mut domain = Self {
            name: given.file_stem().unwrap_or_default().display().to_string(),
            tables: Vec::new(),
            path: domain_path(folder, given),
            settings: package.in_folder(Files::find)?.checked().context("invalid settings")?,
            added: Vec::new(),
            code: String::new(),
        };
        domain.parse()?;
        Ok(domain)
    }

    fn prefix(&self) -> String {
        self.settings.var("DB_PREFIX").unwrap_or_default()
    }

    fn parse(&mut self) -> Result<()> {
        let parsed = bindings::read(&self.path).context("can't read the structs")?;
        if parsed.diagnostics.has_errors() {
            return Err(failure!("the structs have errors:\n{}", parsed.diagnostics));
        }
        let prefix = self.prefix();
        self.tables = parsed.tables;
        for binding in &mut self.tables {
            binding.table.name = binding.table.name.replace(PREFIX, &prefix);
        }
        Ok(())
    }

    /// Finds a table by its name, or by that of its struct or its module.
    pub(super) fn find(&self, wanted: &str) -> Option<&TableBinding> {
        let is_alias = |binding: &&TableBinding| {
            binding.layout.path.rsplit("::").next() == Some(wanted)
                || binding.module == wanted
                || same_name(&name(&binding.table), wanted)
        };
        self.tables
            .iter()
            .find(|binding| name(&binding.table) == wanted)
            .or_else(|| self.tables.iter().find(is_alias))
    }

    pub(super) fn has_local_time(&self) -> bool {
        self.tables.iter().flat_map(|binding| &binding.fields).any(|field| field.local_time)
    }

    /// Returns the time zone that the project declares, also if it has no URL.
    pub(super) fn zone(&self) -> Option<Zone> {
        let lookup = |name: &str| Ok(Variable::find(name, &process, &self.settings));
        match Target::choose(&lookup, &self.settings.profile) {
            Ok(chosen) => chosen.target.zone(),
            Err(_) => TIME_ZONE.read(&|name| self.settings.var(name)).ok()?,
        }
    }

    pub(super) fn new_code(self) -> String {
        self.code
    }

    fn connect(&self, package: &Package) -> Result<ReadOnlyConnection> {
        let lookup = |name: &str| Ok(Variable::find(name, &process, &self.settings));
        let chosen = Target::choose(&lookup, &self.settings.profile);
        let chosen = chosen.context("can't find the database")?;
        package.in_folder(|| ReadOnlyConnection::open(&chosen.target))?
    }

    /// Generates the missing structs from the database. Returns the names of all wanted tables, and
    /// the connection if one is needed.
    pub(super) fn complete(
        &mut self,
        tables: &[String],
        options: &Conventions,
        journal: &mut Journal<'_>,
    ) -> Result<(Vec<String>, Option<ReadOnlyConnection>)> {
        let (mut names, missing): (Vec<_>, Vec<_>) =
            tables.iter().cloned().partition(|name| self.find(name).is_some());
        let Some(first) = missing.first() else {
            let mut bindings = names.iter().filter_map(|name| self.find(name));
            let needs_rows = bindings.any(|binding| needs_sample(binding, options));
            let source = if needs_rows { self.connect(journal.package).ok() } else { None };
            return Ok((names, source));
        };
        let no_struct = |failure: Failure| Failure {
            message: format!("there is no struct `{first}`, and {}", failure.message),
            ..failure
        };
        let mut source = self.connect(journal.package).map_err(no_struct)?;
        names.extend(self.generate_structs(&missing, options, &mut source, journal)?);
        self.parse()?;
        Ok((names, Some(source)))
    }

    /// Generates structs for the `missing` tables, and for the tables that these refer to. Returns
    /// the names of the missing tables as the database spells them.
    fn generate_structs(
        &mut self,
        missing: &[String],
        options: &Conventions,
        source: &mut ReadOnlyConnection,
        journal: &mut Journal<'_>,
    ) -> Result<Vec<String>> {
        let prefix = self.prefix();
        let mapping = if has_wide_columns(&self.path) { Mapping::Wide } else { Mapping::Narrow };
        let Described { mut tables, omitted, approximate } = source.describe(&prefix, mapping)?;
        if let Some(refused) = omitted.iter().find(|omitted| missing.contains(&omitted.table)) {
            return Err(failure!("can't serve `{}`: {}", refused.table, refused.reason));
        }

        let all_names: Vec<_> = tables.iter().map(name).collect();
        let known: Vec<_> = all_names.iter().collect();
        let given = options.prefix.as_deref().or(self.prefix_omitted_by_structs(&prefix));
        let omitted_prefix = omitted_prefix(given.map(str::to_owned), &tables);
        let mut wanted = Vec::new();
        for name in missing {
            wanted.push(find_table(&known, name, &format!("{prefix}{omitted_prefix}"))?);
        }
        keep_with_references(&mut tables, &wanted);
        tables.retain(|table| self.tables.iter().all(|bound| name(&bound.table) != name(table)));
        for table in tables.iter().filter(|table| approximate.contains(&table.name)) {
            findings::warning(format!(
                "another tool made `{}`, and its struct only approximates it: set DB_SYNC=off, and \
                 change tables with SQL, not with `doudou ddl sync`",
                table.name
            ));
        }

        let optional = source.fit(&mut tables, &prefix)?;
        let parsed =
            declare(&self.path, &prefix, database(&self.path)).context("can't read the structs")?;
        let edits =
            update_for_rows(&self.path, &prefix, &parsed, &tables, None, optional, &omitted_prefix);
        self.add_external_tables(&prefix, &tables, journal)?;
        for edit in edits.context("can't generate the structs")? {
            if edit.before.as_ref() != Some(&edit.after) {
                journal.write(&edit.path, &edit.after)?;
                self.code += &edit.after;
            }
        }
        self.added = tables.iter().map(name).collect();
        Ok(wanted)
    }

    /// Returns the table prefix that the existing structs omit in addition to `DB_PREFIX`.
    fn prefix_omitted_by_structs(&self, db_prefix: &str) -> Option<&str> {
        let prefixes = self.tables.iter().filter_map(|binding| {
            binding.table.name.strip_prefix(db_prefix)?.strip_suffix(&binding.module)
        });
        prefixes.max()
    }

    /// Adds the tables to `external-tables` in the manifest, if it has that list.
    fn add_external_tables(
        &self,
        prefix: &str,
        tables: &[Table],
        journal: &mut Journal<'_>,
    ) -> Result<()> {
        let Some(edit) = list_as_external(&self.path, prefix, tables) else { return Ok(()) };
        if edit.before.as_ref() != Some(&edit.after) {
            return journal.write(&edit.path, &edit.after);
        }
        // The edit only has notes on changes that must be made by hand.
        for change in &edit.changes {
            findings::warning(change.trim_start_matches("! ").to_owned());
        }
        Ok(())
    }

    /// Adds the attributes of soft deletes to the generated structs, and to those among `wanted`
    /// whose columns the options of this run name. Returns the modules of the marked structs.
    pub(super) fn mark_structs(
        &mut self,
        wanted: &[String],
        given: &Conventions,
        recogniser: &mut Recogniser,
        journal: &mut Journal<'_>,
    ) -> Result<Vec<String>> {
        let mut marked = Vec::new();
        for binding @ TableBinding { table, .. } in &self.tables {
            let is_wanted = wanted
                .iter()
                .filter_map(|name| self.find(name))
                .any(|other| other.module == binding.module);
            let is_asked = is_wanted && !has_soft_delete(binding) && given.concern(table);
            if !is_asked && !self.added.contains(&name(table)) {
                continue;
            }
            let markers = match recogniser.markers(table) {
                Ok(markers) => markers,
                Err(reason) if is_wanted => {
                    return Err(failure!("can't serve `{}`: {}", table.name, reason.message));
                }
                Err(reason) => {
                    warn_of_marker(table, &reason);
                    continue;
                }
            };
            let mut crates = Crates::read(journal.package)?;
            let (scope, index) = locate(&mut crates, &binding.layout.path)?;
            let Item::Struct(item) = &*crates.item(scope, index) else { continue };
            let mut insertions = Vec::new();
            for marker in markers {
                // An embedded struct may belong to other tables too, so it stays as it is.
                let access = &binding.fields[marker.position].access;
                let is_marked =
                    |field: &&syn::Field| field.ident.as_ref().is_some_and(|ident| ident == access);
                let Some(field) = item.fields.iter().find(is_marked) else { break };
                insertions.push(attributes::above(&field.vis, &marker.attribute()));
                marker.report(table);
                self.code += &marker.attribute();
                marked.push(binding.module.clone());
            }
            journal.insert(vec![(crates.file(scope), insertions)])?;
        }
        self.parse()?;
        Ok(marked)
    }
}

/// Says that the existing requests of a table still have the field which this run has marked.
pub(super) fn note_settable_mark(binding: &TableBinding, marked: &[String]) {
    if let Some(field) = binding.fields.iter().find(|field| field.deleted)
        && marked.contains(&binding.module)
    {
        findings::note(format!(
            "callers can still set `{}.{}`; if they must not, remove it from the request structs",
            binding.table.name, field.ident
        ));
    }
}

fn has_soft_delete(binding: &TableBinding) -> bool {
    binding.fields.iter().any(|field| field.deleted)
}

/// Whether the conventions of a table can only be recognised from its rows.
fn needs_sample(binding: &TableBinding, options: &Conventions) -> bool {
    // Only the rows show the form of a time in a number or a text.
    let has_unknown_form = |column: &Column| {
        is_timestamp(column) && matches!(column.ty, Type::Int { .. } | Type::Text)
    };
    let may_get_soft_delete = !has_soft_delete(binding) && options.concern(&binding.table);
    may_get_soft_delete || binding.table.columns.iter().any(has_unknown_form)
}

/// Fails if a struct ignores its table's soft delete. Adding the attribute unasked would change the
/// results of handwritten queries.
pub(super) fn check_soft_delete(binding: &TableBinding, recogniser: &mut Recogniser) -> Result<()> {
    let TableBinding { table, fields, .. } = binding;
    if has_soft_delete(binding) {
        let has_local_time = fields.iter().any(|field| field.local_time);
        let lacks_zone = fields.iter().enumerate().any(|(position, field)| {
            field.is_set_on_delete() && deletes_without_zone(table, position)
        });
        if !has_local_time && lacks_zone && recogniser.is_local() {
            return Err(failure!("its soft delete writes UTC; put `local_time` beside `deleted`"));
        }
    } else if let Some(&position) = recogniser.candidates(table).preferred().first() {
        let column = &table.columns[position].name;
        let table = name(table);
        return Err(failure!(
            "`{}` seems to mark soft-deleted rows; put `#[dd(deleted)]` on that field, or pass \
             `--deleted {table}.{column}` to have it added, or else `--deleted {table}.none`",
            fields[position].ident
        ));
    }
    Ok(())
}

/// Returns the module of the item at `path`, and its index there.
fn locate(crates: &mut Crates, path: &str) -> Result<(Scope, usize)> {
    let segments = paths::split(path);
    for (start, _) in crates.items() {
        if let Definition::Item(scope, index) = crates.resolve(start, &segments) {
            return Ok((scope, index));
        }
    }
    Err(failure!("`{path}` is not in this package's module tree"))
}

/// The paths of the types that an item serializes.
#[derive(Default)]
struct Used(Vec<Vec<String>>);

impl Visit<'_> for Used {
    fn visit_field(&mut self, field: &syn::Field) {
        if !attributes::is_skipped(&field.attrs) {
            self.visit_type(&field.ty);
        }
    }

    fn visit_type_path(&mut self, ty: &syn::TypePath) {
        self.0.push(segments_of(&ty.path));
        syn::visit::visit_type_path(self, ty);
    }
}

/// Derives serde's traits for a struct and the types in it, and makes the requests follow the
/// attributes that it has. Fails if a response would contain a secret.
pub(super) fn add_serde(resource: &mut Resource, journal: &mut Journal<'_>) -> Result<()> {
    let mut crates = Crates::read(journal.package)?;
    let all_items = crates.items();
    let row = locate(&mut crates, &resource.row)?;
    // The loop appends the types that each of these uses.
    let mut types = vec![row];
    let mut next = 0;
    let mut edits = Vec::new();
    while let Some(&(scope, index)) = types.get(next) {
        next += 1;
        let item = crates.item(scope, index);
        let type_name = super::methods::ident(&item).unwrap_or_default();
        let implements = |trait_name: &str| has_impl(&all_items, trait_name, &type_name);
        let insertions =
            attributes::serde(&item, &resource.fields, resource.case.as_deref(), implements);
        if let Item::Struct(item) = &*item {
            if (scope, index) == row
                && let Some(case) = find(&arguments(&item.attrs, "serde"), &["rename_all"])
            {
                resource.case = string(case);
            }
            check_secrets(resource, item, crates.text(scope), &insertions)?;
        }
        edits.push((crates.file(scope), insertions));

        let mut used = Used::default();
        used.visit_item(&item);
        for path in used.0 {
            if let Definition::Item(scope, index) = crates.resolve(scope, &path)
                && !types.contains(&(scope, index))
            {
                types.push((scope, index));
            }
        }
    }
    journal.insert(edits)
}

/// Whether one of the items implements a trait for a type.
fn has_impl(items: &[(Scope, Rc<Item>)], trait_name: &str, type_name: &str) -> bool {
    items.iter().any(|(_, item)| match &**item {
        Item::Impl(ItemImpl { trait_: Some((path, _)), self_ty, .. }) => {
            ends_with(path, &[trait_name]) && mentions(self_ty.to_token_stream(), type_name)
        }
        _ => false,
    })
}

/// Hides the fields of `resource` that a struct skips. Fails if the struct would send a secret
/// without `// doudou: keep`. `source` is the text of its file, and `insertions` are pending there.
fn check_secrets(
    resource: &mut Resource,
    item: &ItemStruct,
    source: &str,
    insertions: &[(usize, String)],
) -> Result<()> {
    let mut previous_end = item.ident.span().byte_range().end;
    for written in &item.fields {
        // This range includes the comments above the field.
        let range = previous_end..written.span().byte_range().end;
        previous_end = range.end;
        let name = written.ident.to_token_stream().to_string();
        let Some(field) = resource.fields.iter_mut().find(|field| field.ident == name) else {
            continue;
        };

        let gets_attribute = insertions.iter().any(|(offset, _)| range.contains(offset));
        let is_kept = source[range].contains("// doudou: keep");
        if field.is_secret_key && !is_kept && !attributes::is_skipped(&written.attrs) {
            return Err(field.secret_key_refusal());
        }
        if attributes::is_skipped(&written.attrs) {
            field.hide();
            if field.role == Role::Ordinary {
                findings::warning(format!(
                    "responses omit `{name}`, but callers can set it; if they must not, \
                     remove it from the new request structs"
                ));
            }
        } else if field.is_secret && !gets_attribute {
            if !is_kept {
                return Err(failure!(
                    "responses would contain `{name}`; put `#[serde(skip)]` on that field, or \
                     `// doudou: keep all` if it is no secret"
                ));
            }
            field.is_secret = false;
        }
    }
    Ok(())
}
