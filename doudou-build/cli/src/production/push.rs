//! `doudou push`: builds and pushes an image, then points the manifests to it.

use std::path::Path;
use std::process::Command;

use super::image_edit::replace_image;
use super::manifest::{self, Kind, resource_name};
use crate::arguments::production::Push;
use crate::files::{self, TextFile};
use crate::origin::Origin;
use crate::outcome::{Failure, Outcome, Result, failure};
use crate::project::{Dependency, Package, Workspace};
use crate::{output, tools};

pub(crate) fn push(arguments: &Push) -> Result<Outcome> {
    let workspace = Workspace::load()?;
    let package = workspace.select(&arguments.selection)?;
    let name = resource_name(package);
    let Some(repo) = arguments.repo.as_deref().filter(|repo| !repo.is_empty()) else {
        build(&workspace, package)?;
        output::note("not pushed: name a registry with -r");
        return Ok(Outcome::Done);
    };
    let image = reference(repo, &name, arguments)?;

    // A manifest that can't be edited is reported before the long build.
    update_manifests(&workspace, package, &image, false)?;
    build(&workspace, package)?;
    docker(&["tag", &name, &image])?;
    docker(&["push", &image]).map_err(|failure| {
        let host = image.split('/').next().filter(|host| host.contains(['.', ':']));
        failure.help(format!("if access was denied: docker login {}", host.unwrap_or("docker.io")))
    })?;
    update_manifests(&workspace, package, &image, true)?;

    let database = package.variable("DATABASE_URL")?;
    if database.is_some_and(|url| url.starts_with("sqlite:")) {
        output::note(format_args!(
            "a SQLite file would be lost with its pod: set DATABASE_URL in the secret `{name}` to a \
             database server"
        ));
    }
    let selection = arguments.selection.package.as_ref().map(|name| format!(" -p {name}"));
    output::line(format_args!("Next: doudou deploy{}", selection.unwrap_or_default()));
    Ok(Outcome::Done)
}

/// Returns `REPO/PREFIXname:TAG`. The allowed characters need no quoting in YAML.
fn reference(repo: &str, name: &str, arguments: &Push) -> Result<String> {
    let repo = repo.trim_start_matches("https://").trim_end_matches('/');
    let path = format!("{}{name}", arguments.pre.as_deref().unwrap_or_default());
    let now = || chrono::Utc::now().format("v%Y%m%d%H%M%S").to_string();
    let tag = arguments.ver.clone().unwrap_or_else(now);
    for (flag, value, punctuation) in
        [("-r", repo, "._-/:"), ("--pre", &path, "._-/"), ("--ver", &tag, "._-")]
    {
        let allows_upper_case = flag == "--ver";
        let is_letter =
            |c: char| c.is_ascii_alphanumeric() && (allows_upper_case || !c.is_uppercase());
        let is_allowed = |c| is_letter(c) || punctuation.contains(c);
        if !value.starts_with(is_letter) || !value.chars().all(is_allowed) || value.contains("//") {
            let letters = if allows_upper_case { "letters" } else { "lower-case letters" };
            return Err(failure!("{flag}: `{value}` is not valid in the name of an image")
                .help(format!("use {letters} and digits, with `{punctuation}` between them")));
        }
    }
    Ok(format!("{repo}/{path}:{tag}"))
}

fn docker(arguments: &[&str]) -> Result<()> {
    match tools::show_and_run(Command::new("docker").args(arguments))? {
        true => Ok(()),
        false => Err(failure!("`docker {}` failed; no manifest was changed", arguments[0])),
    }
}

/// Adds new members and dependencies to Cargo.lock, because the image is built with `--locked`.
/// Locked versions stay.
fn update_lock_file(workspace: &Workspace) -> Result<()> {
    let modified = |path: &Path| path.metadata().and_then(|it| it.modified()).ok();
    let locked = modified(&workspace.root.join("Cargo.lock"));
    let root = workspace.root.join("Cargo.toml");
    let mut manifests = workspace.packages.iter().map(|it| &it.manifest_path).chain([&root]);
    if manifests.any(|path| modified(path) >= locked) {
        let updated = tools::capture(Command::new("cargo").args(["update", "--workspace"]));
        // After a failure, an existing lock file may still be right.
        if locked.is_none() {
            updated?;
        }
    }
    Ok(())
}

/// Builds the image. The context is the root of the workspace, which has the lock file.
fn build(workspace: &Workspace, package: &Package) -> Result<()> {
    let candidates = [package.folder(), &workspace.root].map(|folder| folder.join("Dockerfile"));
    let path = candidates.iter().find(|path| path.is_file()).ok_or_else(|| {
        failure!("{} has no Dockerfile", package.name).help("run `doudou new .` in its folder")
    })?;
    let (dockerfile, current) = (TextFile::read(path)?.text, files::current_dir()?);
    update_lock_file(workspace)?;

    let mut options = vec![("-t", resource_name(package))];
    if *path != candidates[1] {
        options.push(("-f", files::relative(path, &current)));
    }
    if dockerfile.contains("ARG SERVICE") {
        options.push(("--build-arg", format!("SERVICE={}", package.binary(None)?)));
    } else if *path != candidates[0] && workspace.services().count() > 1 {
        return Err(failure!("{} would build the same image for all services", files::shown(path))
            .help(format!(
                "select the binary with `ARG SERVICE`, or give {} its own Dockerfile",
                package.name
            )));
    }
    let mut readable = vec![workspace.root.clone()];
    if dockerfile.contains("--from=doudou ") {
        // Without the context, docker would pull an unrelated image of this name.
        let Some(Origin::Path(root)) = package.doudou_crates().find_map(Dependency::origin) else {
            return Err(failure!(
                "the Dockerfile copies a checkout of doudou, but Cargo.toml uses none"
            )
            .help("remove the lines `COPY --from=doudou` from the Dockerfile"));
        };
        options.push(("--build-context", format!("doudou={}", root.display())));
        readable.push(root);
    }
    let context = files::relative(&workspace.root, &current);
    let options = options.iter().flat_map(|(flag, value)| [*flag, value]);
    let arguments: Vec<&str> = ["build"].into_iter().chain(options).chain([&*context]).collect();
    docker(&arguments).map_err(|failure| {
        let mut paths = package.dependencies.iter().filter_map(|it| it.path.as_ref());
        let outside = paths.find(|path| !readable.iter().any(|root| path.starts_with(root)));
        let help = outside.map(|path| {
            format!("docker can't read {}: use a git dependency, or move it here", path.display())
        });
        let mut sources = package.dependencies.iter().filter_map(|it| it.source.as_ref());
        let local = sources.find(|source| source.starts_with("git+file:"));
        let local = local.map(|url| format!("docker can't read {url}: use a remote repository"));
        Failure { help: failure.help.or(help).or(local), ..failure }
    })
}

/// Creates both manifests or replaces their image. Without `write`, only checks that this works.
fn update_manifests(
    workspace: &Workspace,
    package: &Package,
    image: &str,
    write: bool,
) -> Result<()> {
    for kind in [Kind::Deployment, Kind::StatefulSet] {
        let path = kind.path(package);
        if path.exists() {
            let mut file = TextFile::read(&path)?;
            replace_image(&mut file, &resource_name(package), image)?;
            if write {
                file.save()?;
                output::line(format_args!("Updated the image in {}", files::shown(&path)));
            }
        } else {
            let text = manifest::render(kind, workspace, package, image)?;
            if write {
                files::write(&path, &text)?;
                output::line(format_args!("Created {}", files::shown(&path)));
            }
        }
    }
    Ok(())
}
