//! `doudou doctor`: checks the tools and the project.

mod secrets;

use std::path::Path;
use std::{env, fs};

use doudou_connect::{Chosen, Target, Variable};
use doudou_text::dotenv::{Files, process};

use crate::origin::Origin;
use crate::outcome::{Outcome, Result, failure};
use crate::project::{CrateSource, Dependency, Package, Workspace};
use crate::{files, output, port, production, tools};

pub(crate) fn doctor() -> Outcome {
    let mut checks = vec![toolchain()];
    if cfg!(unix) {
        checks.push(c_compiler());
    }
    let mut warnings = Vec::new();
    let in_project = |dir: &Path| dir.ancestors().any(|dir| dir.join("Cargo.toml").is_file());
    if files::current_dir().is_ok_and(|dir| in_project(&dir)) {
        match Workspace::load() {
            Ok(workspace) => {
                warnings.extend(workspace.origin().as_ref().and_then(CrateSource::local_warning));
                warnings.extend(secrets::exposed(&workspace));
                for package in workspace.services() {
                    checks.extend([versions(&workspace, package), settings(package)]);
                    checks.extend(database(package, &mut warnings));
                }
            }
            Err(failure) => checks.push(Err(failure)),
        }
    }

    for check in &checks {
        print_check(check);
    }
    for text in &warnings {
        output::line(format_args!("warning  {text}"));
    }
    print_optional_tool("diff", &["git"]);
    print_optional_tool("push", &["docker", "podman"]);
    print_optional_tool("deploy", &["kubectl"]);
    Outcome::found_if(checks.iter().any(Result::is_err))
}

fn print_check(check: &Result<String>) {
    match check {
        Ok(text) => output::line(format_args!("ok       {text}")),
        Err(failure) => {
            output::bold(format_args!("problem  {}", failure.message));
            if let Some(help) = &failure.help {
                output::line(format_args!("         {help}"));
            }
        }
    }
}

/// Prints which of the alternative `programs` for a command is installed, or else where to get the
/// first of them.
fn print_optional_tool(command: &str, programs: &[&str]) {
    if let Some(program) = programs.iter().find(|program| is_on_path(program)) {
        output::line(format_args!("ok       {program}"));
    } else {
        let program = programs[0];
        let page = tools::install_page(program).unwrap_or_default();
        output::line(format_args!("missing  {program}, for `doudou {command}`: {page}"));
    }
}

fn is_on_path(program: &str) -> bool {
    let file = format!("{program}{}", env::consts::EXE_SUFFIX);
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|dir| dir.join(&file).is_file())
}

fn toolchain() -> Result<String> {
    const NEEDED: &str = env!("CARGO_PKG_RUST_VERSION");
    let numbers =
        |text: &str| text.split('.').map_while(|number| number.parse().ok()).collect::<Vec<u32>>();
    let rustc = tools::version("rustc")?;
    let cargo = tools::version("cargo")?;
    if numbers(&rustc) < numbers(NEEDED) {
        return Err(failure!("rustc {rustc} is older than {NEEDED}").help("rustup update"));
    }
    Ok(format!("rustc {rustc}, cargo {cargo}"))
}

fn c_compiler() -> Result<String> {
    if !is_on_path("cc") {
        return Err(failure!("`cc` is missing; it links programs and compiles SQLite")
            .help("Debian: apt-get install gcc libc6-dev; macOS: xcode-select --install"));
    }
    Ok("cc".to_owned())
}

/// Checks that the package's doudou crates have the same source as this command.
fn versions(workspace: &Workspace, package: &Package) -> Result<String> {
    let command_origin = Origin::of_command()?;
    let lock = fs::read_to_string(workspace.root.join("Cargo.lock")).unwrap_or_default();
    for dependency in package.doudou_crates() {
        let locked = locked_origin(dependency, &lock);
        let package = &package.name;
        let name = &dependency.name;
        let Some(origin) = locked.or_else(|| dependency.origin()) else {
            return Err(failure!("{package}: {name} is in a checkout that this machine lacks")
                .help("name the repository of doudou for all machines: doudou source URL#COMMIT"));
        };
        if !origin.is_same(&command_origin) {
            return Err(failure!("{package}: {name} and this command have different sources")
                .help(format!("install the project's command: {}", origin.install_command())));
        }
    }
    Ok(format!("{}: the doudou crates and this command have the same source", package.name))
}

/// Returns a dependency's git source as the text of Cargo.lock has it, which adds the commit.
fn locked_origin(dependency: &Dependency, lock: &str) -> Option<Origin> {
    let prefix = format!("{}#", dependency.source.as_ref()?);
    let source_id = lock.split('"').find(|text| text.starts_with(&prefix))?;
    Origin::of_source_id(source_id)
}

fn settings(package: &Package) -> Result<String> {
    let config = package.settings()?;
    let mut unknown = package.in_folder(doudou_rt::config::unknown_variables)?;
    // Only the running service knows the variables of that package.
    if package.doudou_crates().any(|dependency| dependency.name == "doudou-registries") {
        let prefixes = ["GDD_NACOS_", "GDD_CONSUL_"];
        unknown.retain(|variable| !prefixes.iter().any(|prefix| variable.name.starts_with(prefix)));
    }
    if !unknown.is_empty() {
        return Err(failure!("{}: {}", package.name, output::list(unknown)));
    }
    port::listen(&config.host, config.port)?;
    Ok(format!("{}: the settings are valid, port {} is free", package.name, config.port))
}

/// Names the database that the service will choose. Its code may name another, so settings that
/// name none only cause a warning.
fn database(package: &Package, warnings: &mut Vec<String>) -> Option<Result<String>> {
    production::preferred_database(package)?;
    let choose = || {
        let files = Files::find();
        Target::choose(&|name| Ok(Variable::find(name, &process, &files)), &files.profile)
    };
    let name = &package.name;
    let chosen = package.in_folder(choose).ok()?;
    let Chosen { target, origin, other_port, .. } = match chosen {
        Ok(chosen) => chosen,
        // A conflict keeps the service from running.
        Err(doudou_connect::Error::Conflict(conflict)) => {
            return Some(Err(failure!("{name}: {conflict}")));
        }
        Err(error) => {
            warnings.push(format!("{name}: {error}"));
            return None;
        }
    };

    if let Some(warning) = other_port {
        warnings.push(format!("{name}: {warning}"));
    }
    Some(Ok(format!("{name}: the database is {target}, from {origin}")))
}
