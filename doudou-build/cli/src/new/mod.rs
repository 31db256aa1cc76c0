//! `doudou new`: creates a service or a workspace.

mod application;
mod contents;
mod database;
mod names;
mod server;
mod workspace;

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::arguments::New;
use crate::outcome::{Context, Outcome, Result, failure};
use crate::project::membership::{self, Membership};
use crate::project::{CrateSource, Workspace};
use crate::{files, output, tools};
use application::{Application, Files};
use contents::{Place, TestDatabase};
pub(crate) use database::crud;
use names::Names;
use server::Start;

pub(crate) fn new(arguments: &New) -> Result<Outcome> {
    let folder = files::absolute(&arguments.folder)?;
    let shown = files::shown(&folder);
    let is_current = folder == files::current_dir()?;
    let is_occupied = match fs::read_dir(&folder) {
        Ok(mut entries) => entries.next().is_some(),
        Err(_) => folder.exists(),
    };
    if is_occupied && !is_current && !arguments.complete {
        return Err(failure!("{shown} exists and is not an empty folder")
            .help("choose another name, or add the missing files: run `doudou new .` inside it"));
    }
    if arguments.workspace || workspace::is_root(&folder)? {
        return workspace::create(&folder, arguments);
    }

    let names = Names::of(&folder)?;
    let mut workspace = membership::find(&folder)?;
    let is_member = workspace.is_some();
    // An existing manifest is kept, and needs no declarations in the workspace's.
    let declaring = if folder.join("Cargo.toml").exists() { None } else { workspace.as_mut() };
    let place = Place {
        source: CrateSource::choose(arguments.doudou.as_deref(), declaring)?.for_folder(&folder),
        is_member,
        port: free_port(workspace.as_ref().map(|workspace| &*workspace.root)).to_string(),
    };

    let has_code = has_any(&folder, &["Cargo.toml", "src/lib.rs", "src/main.rs"]);
    if arguments.from.is_some() && (has_code || has_any(&folder, &["src", "build.rs", ".env"])) {
        return Err(failure!("the folder already has code or settings")
            .help("use --from with a new folder, then copy src/svc.rs and src/types.rs"));
    }
    if arguments.database.is_some() && (has_code || has_any(&folder, &[".env", ".env.local"])) {
        return Err(failure!("the folder already has code or settings")
            .help("use --database with a new folder; `doudou ddl -r` writes only the structs"));
    }

    let start = Start::of(arguments)?;
    let application = generate_application(&start, arguments, &names, &place)?;
    let mut project = contents::project(application, &names, &place);
    if has_code {
        // Sample code would not compile beside the user's own.
        project.retain(|path, _| !path.ends_with(".rs") || folder.join(path).exists());
    } else if !is_member {
        project.extend(contents::lock_file());
    }
    let workflow = contents::workflow(match start {
        Start::Sample(server, _) => TestDatabase::Server(server),
        Start::Tables(_) if arguments.from.is_none() => TestDatabase::Existing,
        Start::Tables(_) | Start::Default => TestDatabase::None,
    });
    if !is_member && is_repository_root(&folder) {
        project.extend(workflow.clone());
    }

    let created = write(&folder, &project)?;
    if let Some(workspace) = workspace {
        let mut shared = contents::shared(&names.package);
        if !has_code {
            shared.extend(contents::lock_file());
        }
        join_workspace(workspace, shared, workflow, &start)?;
    } else {
        init_repository(&folder);
    }

    if !has_code {
        place.source.warn();
    }
    let ignored = fs::read_to_string(folder.join(".gitignore")).unwrap_or_default();
    if !ignored.contains(".local") {
        output::note(
            "secrets go into .env.local and .env.*.local: make sure that git ignores them",
        );
    }

    let count = output::count(created, "file");
    if has_code {
        output::line(format_args!("Added {count} to {}; its code is unchanged", names.package));
        if !folder.join("build.rs").exists() {
            output::note(format!(
                "to make it a service, see docs/guides/existing-crate.md in {}",
                place.source.origin
            ));
        }
        return Ok(Outcome::Done);
    }
    output::line(format_args!("Created {} ({count}):", names.package));
    print_main_files(&folder, &names);
    if is_member {
        output::line("\nNext: doudou link CALLER CALLEE, or doudou run --all");
    } else {
        print_next(&folder, "doudou run")?;
    }
    Ok(Outcome::Done)
}

/// Whether one of the relative `paths` exists in a folder.
fn has_any(folder: &Path, paths: &[&str]) -> bool {
    paths.iter().any(|path| folder.join(path).exists())
}

/// Generates the application from the document of `--from`, else from the tables of `--database`,
/// else from the sample.
fn generate_application(
    start: &Start<'_>,
    arguments: &New,
    names: &Names,
    place: &Place,
) -> Result<Application> {
    if let Some(document) = &arguments.from {
        let tables = match start {
            Start::Tables(url) => Some(database::domain(url, arguments, names)?),
            Start::Sample(..) | Start::Default => None,
        };
        return contents::imported(document, arguments, tables, names, place);
    }
    match start {
        Start::Tables(url) => database::application(url, arguments, names),
        Start::Sample(server, url) => {
            let mut sample = contents::books(names);
            server.host(&mut sample, *url, names);
            Ok(sample)
        }
        Start::Default => Ok(contents::books(names)),
    }
}

/// Writes the `shared` files that the workspace lacks, and saves its manifest with the new member.
fn join_workspace(
    workspace: Membership,
    mut shared: Files,
    workflow: Files,
    start: &Start<'_>,
) -> Result<()> {
    let Membership { root, manifest } = workspace;
    // Only the first service adds the workflow, so a team that removed it doesn't get it back.
    let is_first_service = !root.join("Dockerfile").exists();
    if is_first_service && is_repository_root(&root) {
        shared.extend(workflow);
    }
    if let Start::Sample(server, _) = start
        && root.join(".github/workflows/ci.yml").exists()
    {
        output::note(format!(
            "the tests need their server in CI too; unless .github/workflows/ci.yml has one, \
             add this above `steps:`\n{}",
            server.for_workflow().trim_end()
        ));
    }

    shared.retain(|path, _| !root.join(path).exists());
    write(&root, &shared)?;
    manifest.save()
}

/// Lists the most important files of a new project, each with its purpose.
fn print_main_files(folder: &Path, names: &Names) {
    let implementation = format!("src/{}.rs", names.module);
    let width = implementation.len().max(12);
    for (path, purpose) in [
        ("src/svc.rs", "the API"),
        (&implementation, "its implementation"),
        ("src/types.rs", "its types"),
        ("src/auth.rs", "authentication"),
        ("src/domain/", "tables"),
        (".env", "settings"),
    ] {
        // In a project called `types` or `auth`, that file is the implementation.
        let is_duplicate = path == implementation && purpose != "its implementation";
        if folder.join(path).exists() && !is_duplicate {
            output::line(format_args!("  {path:width$}   {purpose}"));
        }
    }
}

fn print_next(folder: &Path, command: &str) -> Result<()> {
    let enter = if folder == files::current_dir()? {
        String::new()
    } else {
        format!("cd {}; ", tools::shell_word(&files::shown(folder)))
    };
    output::line(format_args!("\nNext: {enter}{command}"));
    Ok(())
}

/// Returns the first port from the default on that no service of a workspace has in its `.env`.
fn free_port(workspace: Option<&Path>) -> u16 {
    let default = doudou_rt::Config::default().port;
    let workspace = workspace.and_then(|root| Workspace::at(root).ok());
    let services = workspace.iter().flat_map(Workspace::services);
    let taken: Vec<u16> =
        services.filter_map(|service| Some(service.settings().ok()?.port)).collect();
    (default..u16::MAX).find(|port| !taken.contains(port)).unwrap_or(default)
}

/// Whether a folder is, or will become, the root of a git repository. Workflows run only there.
fn is_repository_root(folder: &Path) -> bool {
    folder.ancestors().find(|dir| dir.join(".git").exists()).is_none_or(|root| root == folder)
}

fn init_repository(folder: &Path) {
    if !folder.ancestors().any(|dir| dir.join(".git").exists()) {
        // Git is optional.
        let _ = tools::capture(Command::new("git").arg("init").current_dir(folder));
    }
}

/// Writes the files that don't exist, and returns their number. A new folder is created atomically,
/// with all its files.
fn write(folder: &Path, contents: &Files) -> Result<usize> {
    let (kept, new): (Vec<_>, Vec<_>) =
        contents.keys().partition(|path| folder.join(path).symlink_metadata().is_ok());
    let write_to = |root: &Path| {
        new.iter().try_for_each(|path| files::write(&root.join(path), &contents[*path]))
    };
    if folder.exists() {
        write_to(folder)?;
    } else {
        let scratch = files::temporary_in(folder.parent().unwrap_or(folder))?;
        let staged = scratch.path().join("project");
        write_to(&staged)?;
        fs::rename(staged, folder)
            .context(format_args!("can't create {}", files::shown(folder)))?;
    }
    if !kept.is_empty() {
        output::line(format_args!("kept: {}", output::list(kept)));
    }
    Ok(new.len())
}
