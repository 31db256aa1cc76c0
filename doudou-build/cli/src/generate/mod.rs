//! `doudou generate`: missing methods, the OpenAPI document, and a client crate.

mod client;
mod methods;
mod paths;
mod signature;
mod tree;

use std::fs;
use std::path::PathBuf;

use crate::arguments::Generate;
use crate::outcome::{Outcome, Result};
use crate::project::{Declared, Workspace, enter_build_environment, membership};
use crate::{files, output};

pub(crate) fn generate(arguments: &Generate) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let package = workspace.select(&arguments.selection)?;
    enter_build_environment(package)?;
    arguments.notes.iter().for_each(output::note);
    let services = Declared::read(package, package.folder(), arguments.service.as_deref())?;

    let mut products: Vec<(PathBuf, String)> = Vec::new();
    if let Some(path) = &arguments.doc {
        let service = Declared::only(&services)?;
        let default = || package.folder().join(format!("{}_openapi3.json", package.name));
        let path = path.clone().unwrap_or_else(default);
        let is_yaml = files::has_extension(&path, &["yaml", "yml"]);
        products.push((path, if is_yaml { service.yaml()? } else { service.document.clone() }));
    }
    let mut joining = None;
    if let Some(folder) = &arguments.client {
        let folder = files::absolute(folder)?;
        products.extend(client::files(package, Declared::only(&services)?, &folder)?);
        joining = membership::find(&folder)?;
    }
    // Git may have converted the line breaks.
    products.retain(|(path, text)| {
        !(path.is_file()
            && fs::read_to_string(path).is_ok_and(|it| it.replace("\r\n", "\n") == *text))
    });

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
    if let Some(workspace) = joining.filter(|_| !arguments.check) {
        workspace.manifest.save()?;
    }
    if !outdated {
        output::line("Everything is up to date");
    }
    Ok(Outcome::found_if(outdated && arguments.check))
}
