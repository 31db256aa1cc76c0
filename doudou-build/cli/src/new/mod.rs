//! `doudou new`: creates a project.

mod contents;
mod database;
mod names;

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::arguments::New;
use crate::origin::Origin;
use crate::outcome::{Context, Outcome, Result, failure};
use crate::project::membership;
use crate::{files, output, tools};
use contents::Files;
use names::Names;

pub(crate) fn new(arguments: &New) -> Result<Outcome> {
    let folder = files::absolute(&arguments.folder)?;
    let (shown, is_current) = (files::shown(&folder), folder == files::current_dir()?);
    let is_occupied = fs::read_dir(&folder).map_or(folder.exists(), |mut it| it.next().is_some());
    if is_occupied && !is_current && !arguments.complete {
        return Err(failure!("{shown} exists and is not an empty folder")
            .help("choose another name, or add the missing files: run `doudou new .` inside it"));
    }
    let names = Names::of(&folder)?;
    let origin = arguments.doudou.as_deref().map_or_else(Origin::of_command, Origin::parse)?;
    let workspace = membership::find(&folder)?;

    // Sample code would not compile beside the user's own.
    let has_code =
        ["Cargo.toml", "src/lib.rs", "src/main.rs"].iter().any(|it| folder.join(it).exists());
    let application = match (&arguments.database, &arguments.from) {
        (None, None) => contents::books(&names),
        (None, Some(_))
            if has_code
                || ["src", "build.rs", ".env"].iter().any(|it| folder.join(it).exists()) =>
        {
            return Err(failure!("the folder already has code or settings")
                .help("use --from with a new folder, then copy src/svc.rs and src/types.rs"));
        }
        (None, Some(document)) => contents::imported(document, &names, &origin)?,
        (Some(_), _)
            if has_code || folder.join(".env").exists() || folder.join(".env.local").exists() =>
        {
            return Err(failure!("the folder already has code or settings").help(
                "use --database with a new folder; `doudou ddl -r` writes only the structs",
            ));
        }
        (Some(url), _) => database::application(url, &arguments.tables, &names)?,
    };
    let mut project = contents::project(application, &names, &origin, workspace.is_some());
    if has_code {
        project.retain(|path, _| !path.ends_with(".rs") || folder.join(path).exists());
    }
    let created = write(&folder, &project)?;
    if let Some(workspace) = workspace {
        write(&workspace.root, &contents::workspace(&names, &origin))?;
        workspace.manifest.save()?;
    }
    if !folder.ancestors().any(|dir| dir.join(".git").exists())
        && project.contains_key("Dockerfile")
    {
        // Git is optional.
        let _ = tools::capture(Command::new("git").arg("init").current_dir(&folder));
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
                origin.location()
            ));
        }
        return Ok(Outcome::Done);
    }
    output::line(format_args!("Created {} ({count}):", names.package));
    let implementation = format!("src/{}.rs", names.module);
    for (path, purpose) in [
        ("src/svc.rs", "the API"),
        (&implementation, "its implementation"),
        ("src/types.rs", "its types"),
        ("src/auth.rs", "authentication"),
        ("src/domain/", "tables"),
        (".env", "settings"),
    ] {
        let is_namesake = path == implementation && purpose != "its implementation";
        if folder.join(path).exists() && !is_namesake {
            output::line(format_args!("  {path:0$}   {purpose}", implementation.len().max(12)));
        }
    }
    let enter =
        if is_current { String::new() } else { format!("cd {} && ", tools::shell_word(&shown)) };
    output::line(format_args!("\nNext: {enter}doudou run"));
    Ok(Outcome::Done)
}

/// Writes the files that don't exist, and returns their number. A new folder is created atomically,
/// with all its files.
fn write(folder: &Path, contents: &Files) -> Result<usize> {
    let (kept, new): (Vec<_>, Vec<_>) =
        contents.keys().partition(|it| folder.join(it).symlink_metadata().is_ok());
    let write_to =
        |root: &Path| new.iter().try_for_each(|it| files::write(&root.join(it), &contents[*it]));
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
