//! `doudou crud`: adds the methods for a table to an existing service.
//!
//! Code is only inserted, never replaced. Each step reads the files as the previous one left them,
//! and the generator checks the result. After any failure, all files are restored.

mod layout;
mod methods;
mod structs;

use doudou_build::model::{Method, Service};
use toml_edit::Item;

use super::conventions::{Recogniser, warn_of_tenants};
use super::findings::{self, Urgency};
use super::resource::Resource;
use super::{UNPROTECTED, code};
use crate::arguments::crud::{Conventions, Crud};
use crate::files::TextFile;
use crate::outcome::{Failure, Outcome, Result, failure};
use crate::output;
use crate::project::{Declared, Journal, Workspace, enter_build_environment, manifest};
use methods::Site;
use structs::Domain;

const ANY_LOGIN: &str = "every authenticated caller could read and change all rows through the new \
    methods, so the service starts only in development: give them `#[roles]`, or check the owner in \
    each and delete its `#[undecided_access]`";

/// The table of Cargo.toml that remembers the options.
const OPTIONS_TABLE: &str = "package.metadata.doudou";

pub(crate) fn crud(arguments: &Crud) -> Result<Outcome> {
    let outcome = add_tables(arguments);
    findings::print_all();
    outcome
}

fn add_tables(arguments: &Crud) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let package = workspace.select(&arguments.selection)?;
    enter_build_environment(Some(package))?;
    let services = Declared::read(package.folder(), arguments.service.as_deref())?;
    let declared = Declared::only(&services)?;
    let service = &declared.model;

    let mut journal = Journal::new(package);
    let mut domain = Domain::read(package)?;
    let given = &arguments.conventions;
    let mut options = given.with_remembered(package.declarations().folder())?;
    let (names, source) = domain.complete(&arguments.tables, &options, &mut journal)?;
    options.local_time |= domain.has_local_time();
    given.check(&domain.tables.iter().map(|binding| binding.table.clone()).collect::<Vec<_>>())?;
    let mut recogniser = Recogniser::new(options, source, domain.zone());
    let marked = domain.mark_structs(&names, given, &mut recogniser, &mut journal)?;

    let mut resources = Vec::new();
    for binding in names.iter().filter_map(|name| domain.find(name)) {
        let failed =
            |reason: Failure| failure!("can't serve `{}`: {}", binding.table.name, reason.message);
        let site = Site::read(package, service)?;
        let Some(mut resource) = site.resource(binding).map_err(failed)? else {
            output::line(format_args!("`{}` has its methods already", binding.table.name));
            structs::note_settable_mark(binding, &marked);
            continue;
        };
        if !declared.is_snake {
            resource.case = Some("camelCase".to_owned());
        }
        structs::check_soft_delete(binding, &mut recogniser).map_err(failed)?;
        structs::add_serde(&mut resource, &mut journal).map_err(failed)?;
        warn_of_tenants(&binding.table);
        recogniser.stamp(&binding.table, &mut resource);
        // Each edit moves the code after it, so the files are read again.
        Site::read(package, service)?.add_types(&resource, &domain.name, &mut journal)?;
        if resource.can_be_outdated() {
            Site::read(package, service)?.add_outdated_variant(&mut journal)?;
        }
        Site::read(package, service)?.add_methods(&resource, &mut journal)?;
        site.add_test(&mut resource, &binding.table, &mut journal)?;
        resources.push(resource);
    }
    let served = names.iter().filter_map(|name| domain.find(name)).map(|binding| &binding.table);
    recogniser.finish(&served.collect::<Vec<_>>())?;
    if resources.is_empty() && marked.is_empty() {
        return Ok(Outcome::Done);
    }

    add_dependencies(&resources, domain.new_code(), &mut journal)?;
    add_dependencies_of_handlers(&resources, &mut journal)?;
    remember(given, &mut journal)?;
    let extended = Declared::read(package.folder(), Some(&service.name))
        .map_err(|failure| failure.help("no file was changed; remove the cause, then try again"))?;
    note_access(service, &extended);
    if declared.proto.is_some() && !resources.is_empty() {
        output::note("run `doudou generate` to add the methods to the .proto file");
    }
    journal.commit();
    Ok(Outcome::Done)
}

/// Says who can call the methods that `extended` adds to the `original` service, unless
/// `#[callers]` or `#[roles]` restricts them.
fn note_access(original: &Service, extended: &[Declared]) {
    // All new methods have the same access, so the first one stands for all.
    let is_new = |method: &&Method| original.methods.iter().all(|old| old.name != method.name);
    let new = extended.iter().flat_map(|declared| &declared.model.methods).find(is_new);
    if let Some(new) = new.filter(|new| new.is_undecided) {
        let has_login = !new.security.is_empty() && !new.anonymous;
        findings::add(Urgency::Access, if has_login { ANY_LOGIN } else { UNPROTECTED }.to_owned());
    }
}

/// Adds the options to those that the manifest has, for the next run.
fn remember(given: &Conventions, journal: &mut Journal<'_>) -> Result<()> {
    let package = journal.package.declarations();
    let mut given = given.clone();
    // A `none` without a table was meant for the tables of this run. If it were remembered, it
    // would make the deletes of later tables permanent.
    given.deleted.retain(|choice| !choice.is_none() || choice.table.is_some());
    let changed: Vec<_> = given.settings().into_iter().map(|(key, _)| key).collect();
    let all = given.with_remembered(package.folder())?.settings();
    for (key, value) in all.iter().filter(|(key, _)| changed.contains(key)) {
        let edited = journal.edit(&package.manifest_path, |file| set_option(file, key, value));
        if edited.is_err() {
            output::warning(format!(
                "for the next run, add `{key} = {value}` to `{OPTIONS_TABLE}` in Cargo.toml"
            ));
        }
    }
    Ok(())
}

/// Adds a key to [`OPTIONS_TABLE`] in a manifest, or replaces its value.
fn set_option(file: &mut TextFile, key: &str, value: &str) -> Result<()> {
    let document = file.parse_toml()?;
    let old = OPTIONS_TABLE.split('.').chain([key]).try_fold(document.as_item(), Item::get);
    let Some(old) = old.and_then(Item::span) else {
        return manifest::add_lines(file, OPTIONS_TABLE, &format!("{key} = {value}"));
    };
    file.replace(old, value);
    Ok(())
}

/// Adds the crates, features and extern types that the resources and the new `code` need.
fn add_dependencies(
    resources: &[Resource],
    mut code: String,
    journal: &mut Journal<'_>,
) -> Result<()> {
    let package = journal.package.declarations();
    for field in resources.iter().flat_map(|resource| &resource.fields) {
        code.extend([" ", &field.ty, " ", field.now.as_deref().unwrap_or_default()]);
    }
    let mut crates = code::crates(&code);
    if crates.iter().any(|(name, _)| *name == "bigdecimal") {
        crates.push(("doudou-rt", r#"{ features = ["bigdecimal"] }"#.to_owned()));
    }
    crates.push(("serde", r#"{ version = "1", features = ["derive"] }"#.to_owned()));
    crates.push(("thiserror", r#""2""#.to_owned()));
    for (name, entry) in crates {
        journal
            .edit(&package.manifest_path, |file| manifest::require(file, package, name, &entry))?;
    }

    for script in package.targets_of("custom-build") {
        let text = TextFile::read(&script.src_path)?.text;
        let externs = code::externs(resources, &text);
        let mut calls = Vec::new();
        for (start, call) in text.match_indices("configure()") {
            calls.push((start + call.len(), externs.clone()));
        }
        journal.insert(vec![(script.src_path.clone(), calls)])?;
    }
    Ok(())
}

/// Gives a service with separate declarations the crates of the keys, which its handlers name.
fn add_dependencies_of_handlers(resources: &[Resource], journal: &mut Journal<'_>) -> Result<()> {
    let package = journal.package;
    if package.separate_declarations().is_none() {
        return Ok(());
    }
    let mut types = String::new();
    for field in resources.iter().flat_map(|resource| &resource.key) {
        types.extend([" ", &field.ty]);
    }
    for (name, entry) in code::crates(&types) {
        journal
            .edit(&package.manifest_path, |file| manifest::require(file, package, name, &entry))?;
    }
    Ok(())
}
