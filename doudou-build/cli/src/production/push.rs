//! `doudou push`: builds and pushes images, then points the manifests to them.

use super::image::{self, Engine};
use super::kubernetes::{self, gitops, manifest};
use super::service::{self, Service, System};
use super::{access, database};
use crate::arguments::production::Push;
use crate::outcome::{Result, failure};
use crate::project::Workspace;
use crate::{files, output};

pub(super) fn push(arguments: &Push) -> Result<()> {
    let workspace = Workspace::load()?;
    let system = System::of_scope(&workspace, &arguments.scope)?;
    access::require_decided(&system)?;
    let Some(repo) = arguments.repo.as_deref().filter(|repo| !repo.is_empty()) else {
        image::build(&Engine::find(), &system, |_| arguments.platform.clone())?;
        output::note("not pushed: name a registry with -r");
        return Ok(());
    };
    let now = || chrono::Utc::now().format("v%Y%m%d%H%M%S").to_string();
    let tag = arguments.ver.clone().unwrap_or_else(now);
    let table = super::routes::table(&system)?;
    let mut images = Vec::new();
    for service in system.chosen() {
        let image = reference(repo, arguments.pre.as_deref(), &service.name, &tag)?;
        // A manifest that can't be edited is reported before the long build.
        manifest::plan(&system, &table, service, &image)?;
        images.push((service, image));
    }

    let engine = Engine::find();
    image::build(&engine, &system, |service| platform(arguments, service))?;
    for (service, image) in &mut images {
        match engine.push(&service.name, image)? {
            Some(digest) => *image = format!("{image}@{digest}"),
            None => output::warning(format_args!(
                "the digest of {image} is unknown, so pods that already run this tag won't be \
                 replaced; use a new tag for each push"
            )),
        }
    }

    for (service, image) in &images {
        for edit in manifest::plan(&system, &table, service, image)? {
            edit.save()?;
        }
        if gitops::is_used(&system, service) {
            gitops::write(&system, &table, service)?;
        }
        if may_use_database_file(service) {
            output::note(format_args!(
                "a SQLite file would be lost with its pod: unless the secret `{}` names a database \
                 server already, set DATABASE_URL in {}",
                service.name,
                files::shown(&service.settings.secret_file)
            ));
        }
    }

    if images.iter().all(|(service, _)| gitops::is_used(&system, service)) {
        output::line("Next: commit the manifests");
    } else {
        let group = if arguments.stateful { " svc" } else { "" };
        output::line(format_args!(
            "Next: doudou{group} deploy{}",
            service::options(&arguments.scope)
        ));
    }
    Ok(())
}

/// Whether a service has a database driver, but its profile names no database server.
fn may_use_database_file(service: &Service<'_>) -> bool {
    if database::preferred(service.package).is_none() {
        return false;
    }
    match service.settings.value("DATABASE_URL") {
        Some(url) => url.starts_with("sqlite:"),
        None => service.settings.value("DB_HOST").is_none(),
    }
}

/// Returns the platform to build for. `None` leaves it to the builder.
fn platform(arguments: &Push, service: &Service<'_>) -> Option<String> {
    let destination = &service.settings.destination;
    let exported =
        || std::env::var("DOCKER_DEFAULT_PLATFORM").ok().filter(|platform| !platform.is_empty());
    let named = arguments.platform.clone().or(destination.platform.clone()).or_else(exported);
    named.or_else(|| kubernetes::platform(destination))
}

/// Returns `REPO/PREFIXname:TAG`. The allowed characters need no quoting in YAML.
fn reference(repo: &str, prefix: Option<&str>, name: &str, tag: &str) -> Result<String> {
    let repo = repo.trim_start_matches("https://").trim_end_matches('/');
    let path = format!("{}{name}", prefix.unwrap_or_default());
    check_reference_part("-r", repo, Letters::LowerCase, "._-/:")?;
    check_reference_part("--pre", &path, Letters::LowerCase, "._-/")?;
    check_reference_part("--ver", tag, Letters::AnyCase, "._-")?;
    Ok(format!("{repo}/{path}:{tag}"))
}

/// The letters that a part of an image reference may have.
#[derive(Clone, Copy, PartialEq)]
enum Letters {
    LowerCase,
    AnyCase,
}

/// Checks the part of an image reference that the option `flag` sets. It must begin with a letter
/// or a digit, and may have the characters of `punctuation` after that.
fn check_reference_part(
    flag: &str,
    value: &str,
    letters: Letters,
    punctuation: &str,
) -> Result<()> {
    let allows_upper_case = letters == Letters::AnyCase;
    let is_alphanumeric =
        |c: char| c.is_ascii_alphanumeric() && (allows_upper_case || !c.is_uppercase());
    let is_allowed = |c| is_alphanumeric(c) || punctuation.contains(c);
    if !value.starts_with(is_alphanumeric) || !value.chars().all(is_allowed) || value.contains("//")
    {
        let letters = if allows_upper_case { "letters" } else { "lower-case letters" };
        return Err(failure!("{flag}: `{value}` is not valid in the name of an image")
            .help(format!("use {letters} and digits, with `{punctuation}` between them")));
    }
    Ok(())
}
