//! `doudou link`: lets one service of a workspace call another.

pub(crate) mod tokens;
mod wiring;

use doudou_build::model::Service;
use doudou_build::syntax::identifier;
use doudou_build::tooling::OtherPackage;
use heck::ToSnakeCase;

use crate::arguments::Link;
use crate::files::TextFile;
use crate::generate::client;
use crate::outcome::{Outcome, Result, failure};
use crate::project::{
    CrateSource, Declared, Dependency, Package, Workspace, enter_build_environment, manifest,
    membership,
};
use crate::template::quoted;
use crate::{files, output};
use wiring::{Callee, Wiring};

pub(crate) fn link(arguments: &Link) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let caller = find(&workspace, &arguments.caller)?;
    let callee = find(&workspace, &arguments.callee)?;
    if caller.id == callee.id {
        return Err(failure!("{} can't be linked to itself", caller.name)
            .help("a service has its own client in its module `api`"));
    }
    enter_build_environment(Some(caller))?;
    let services = Declared::read(callee.folder(), arguments.service.as_deref())?;
    let model = &Declared::only(&services)?.model;

    // All edits are prepared before the first is saved.
    let name = client::name(callee);
    let existing = workspace.packages.iter().find(|package| package.name == name);
    let folder = match existing {
        Some(package) => package.folder().to_owned(),
        None => callee.folder().join("client"),
    };
    let mut membership = match membership::find(&folder)? {
        Some(membership) if membership.root == workspace.root => membership,
        _ => {
            return Err(failure!("{} can't be a member of the workspace", files::shown(&folder))
                .help("check `workspace.exclude` in the root Cargo.toml"));
        }
    };
    let mut inherits_generator = false;
    if client::linked(&workspace, callee).is_none() {
        inherits_generator = CrateSource::declare(client::GENERATOR, &mut membership)?;
    }
    let mut root_manifest = membership.manifest;
    let (_, mut crate_files) = client::link(&workspace, callee, &folder, inherits_generator)?;
    crate_files.retain(|(path, text)| std::fs::read_to_string(path).ok().as_ref() != Some(text));

    let mut edits = Vec::new();
    let dependency = caller
        .dependencies
        .iter()
        .find(|dependency| dependency.name == name && dependency.kind.is_none());
    if dependency.is_none() {
        let path = quoted(&files::relative(&folder, caller.folder()));
        let line = format!("{name} = {{ path = {path} }}");
        // The caller may be the workspace's root package.
        if root_manifest.path == caller.manifest_path {
            manifest::add_lines(&mut root_manifest, "dependencies", &line)?;
        } else {
            let mut caller_manifest = TextFile::read(&caller.manifest_path)?;
            manifest::add_lines(&mut caller_manifest, "dependencies", &line)?;
            edits.push(caller_manifest);
        }
    }
    edits.push(root_manifest);

    let library = dependency.map_or_else(|| name.replace('-', "_"), Dependency::identifier);
    let client = describe_client(caller, model, &library);
    let mut wiring = wiring::plan(caller, &client)?;
    if let Wiring::Edits(code) = &mut wiring {
        edits.append(code);
    }

    for (path, text) in &crate_files {
        files::write(path, text)?;
        output::line(format_args!("Wrote {}", files::shown(path)));
    }
    for file in edits.into_iter().filter(TextFile::is_edited) {
        let shown = files::shown(&file.path);
        file.save()?;
        output::line(format_args!("Changed {shown}"));
    }
    if let Some(origin) = workspace.origin() {
        CrateSource::note_if_other(&origin);
    }
    explain(caller, &client, &wiring);
    Ok(Outcome::Done)
}

/// Returns the names with which the caller's code uses the client of a service. `library` is the
/// caller's name for the client crate.
fn describe_client(caller: &Package, service: &Service, library: &str) -> Callee {
    let snake_name = service.name.to_snake_case();
    let runtime = match OtherPackage::read(caller.folder()) {
        Some(package) => package.runtime(),
        None => "doudou_rt".to_owned(),
    };
    let has_jobs =
        ["jobs", "logins", "quotas", "topics"].into_iter().any(|name| caller.has_feature(name));
    Callee {
        client: format!("{library}::{}Client", service.name),
        discover: doudou_build::tooling::client_function(service, "discover"),
        field: identifier(&snake_name),
        runtime,
        outbox: if has_jobs { Some(format!("{}.{snake_name}", caller.name)) } else { None },
    }
}

/// Returns the service that a package's name or folder stands for.
fn find<'a>(workspace: &'a Workspace, name: &str) -> Result<&'a Package> {
    // A shell completes the name of a folder with a slash.
    let folder = files::absolute(name.as_ref())?;
    let by_name = workspace.packages.iter().find(|package| package.name == name);
    let by_folder = workspace.packages.iter().find(|package| package.folder() == folder);
    let Some(member) = by_name.or(by_folder) else {
        let names = output::list(workspace.services().map(|package| &package.name));
        return Err(failure!("the workspace has no package `{name}`").help(format!(
            "its services are: {names}. `doudou new NAME` in a workspace adds one"
        )));
    };
    Ok(workspace.service_for(member))
}

fn explain(caller: &Package, callee: &Callee, wiring: &Wiring) {
    let Callee { client, discover, field, runtime, .. } = callee;
    let caller = &caller.name;
    let mock = format!("{client}Mock::new()");
    output::line(match wiring {
        Wiring::Edits(_) => format!(
            "\n{caller} has the client in `self.{field}`, and its tests have `{mock}`.\n\
             Next: doudou run --all"
        ),
        Wiring::Present(field) => format!("{caller} already has the client in `self.{field}`"),
        Wiring::Manual(reason) => format!(
            "\nThe code of {caller} is unchanged, because {reason}. Add the client by hand:\n\n    \
             // In the service's state:\n    \
             pub {field}: {client},\n\n    \
             // In `main`. All clients share one registry:\n    \
             let registry = {runtime}::registry::Registry::new();\n    \
             let {field} = {client}::{discover}(registry.clone())?;\n    \
             let server = Server::new(…).registry(registry);\n\n    \
             // In tests:\n    \
             let {field} = {mock}.into();"
        ),
    });
}
