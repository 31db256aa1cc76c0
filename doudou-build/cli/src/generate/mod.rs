//! `doudou generate`: missing methods, `.proto` files, the OpenAPI document, and clients.

pub(crate) mod client;
pub(crate) mod methods;
mod proto;
mod signature;
pub(crate) mod tree;
pub(crate) mod typescript;

use std::fs;
use std::path::Path;

use crate::arguments::Generate;
use crate::outcome::{Context, Outcome, Result, failure};
use crate::project::{Declared, Workspace, enter_build_environment, membership};
use crate::{files, output, tools};

pub(crate) fn generate(arguments: &Generate) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let package = workspace.select(&arguments.selection)?;
    enter_build_environment(Some(package))?;
    arguments.notes.iter().for_each(output::note);
    let services = Declared::read_checked(package.folder(), arguments.service.as_deref())?;

    let mut products = proto::files(package, &services)?;
    if let Some(path) = &arguments.doc {
        let service = Declared::only(&services)?;
        let default = || package.folder().join(format!("{}_openapi3.json", package.name));
        let path = path.clone().unwrap_or_else(default);
        check_document_path(&path)?;
        let is_yaml = files::has_extension(&path, &["yaml", "yml"]);
        products.push((path, if is_yaml { service.yaml()? } else { service.document.clone() }));
    }
    // The workspace that a copied client joins.
    let mut joining = None;
    if let Some(target) = &arguments.client
        && typescript::is_target(target)
    {
        products.extend(typescript::files(package, &services, target)?);
    } else if let Some(folder) = &arguments.client {
        let folder = files::absolute(folder)?;
        joining = membership::find(&folder)?;
        let is_member =
            joining.as_ref().is_some_and(|membership| membership.root == workspace.root);
        products.extend(client::copy(package, Declared::only(&services)?, &folder, is_member)?);
    }
    if let Some(linked) = client::linked(&workspace, package) {
        let (_, files) = client::link(&workspace, package, linked.folder(), false)?;
        products.extend(files);
    }
    products.retain(|(path, text)| !is_up_to_date(path, text));

    let mut outdated = !products.is_empty();
    for service in &services {
        outdated |= methods::complete(package, &service.model, arguments)?;
    }
    for (path, text) in &products {
        if arguments.check {
            output::line(format_args!("{} is out of date", files::shown(path)));
        } else {
            files::write(path, text)?;
            output::line(format_args!("Wrote {}", files::shown(path)));
        }
    }
    if let Some(workspace) = joining
        && !arguments.check
    {
        workspace.manifest.save()?;
    }
    for service in &services {
        outdated |= breaks_baseline(service)?;
    }
    if !outdated {
        output::line("Everything is up to date");
    }
    Ok(Outcome::found_if(outdated && arguments.check))
}

/// Whether a file has this text, apart from its line breaks, which git may have converted.
fn is_up_to_date(path: &Path, text: &str) -> bool {
    path.is_file()
        && fs::read_to_string(path).is_ok_and(|existing| existing.replace("\r\n", "\n") == text)
}

/// Warns if the build would fail because of `compatible_with`, and returns whether it would.
fn breaks_baseline(service: &Declared) -> Result<bool> {
    let Some(path) = &service.baseline else { return Ok(false) };
    let name = files::shown(path);
    let Ok(old) = fs::read(path) else {
        output::warning(format!("can't read {name}, which build.rs names in `compatible_with`"));
        return Ok(true);
    };
    let action = format!("can't compare with {name}");
    let old = doudou_build::tooling::read_document(&old).context(&action)?.to_string();
    let changes = doudou_build::compat(&old, &service.document).context(&action)?;
    if !changes.is_empty() {
        output::warning(format!(
            "the build fails on {} against {name}: `doudou diff {}` lists them",
            output::count(changes.len(), "breaking change"),
            tools::shell_word(&name)
        ));
    }
    Ok(!changes.is_empty())
}

/// Refuses to replace a file that is not an OpenAPI document, as in `--doc src/svc.rs`.
fn check_document_path(path: &Path) -> Result<()> {
    let help = "--doc takes the file to write, such as openapi.json or openapi.yaml";
    if path == "-" || files::has_extension(path, &["rs"]) {
        return Err(failure!("can't write the document to `{}`", path.display()).help(help));
    }
    if path.is_file() && !fs::read_to_string(path).is_ok_and(|text| is_empty_or_document(&text)) {
        return Err(
            failure!("{} exists and is not an OpenAPI document", files::shown(path)).help(help)
        );
    }
    Ok(())
}

/// Whether a text is empty, or has the keys of an OpenAPI document in JSON or YAML. The text is not
/// parsed, so that a document with merge conflicts may be replaced.
fn is_empty_or_document(text: &str) -> bool {
    let bare = text.replace(['"', '\'', ' ', '\t'], "");
    let has_key = |key: &str| {
        bare.split(['\n', '{', ',', '\u{feff}']).any(|fragment| fragment.starts_with(key))
    };
    text.trim().is_empty() || (has_key("openapi:3.") && has_key("info:"))
}
