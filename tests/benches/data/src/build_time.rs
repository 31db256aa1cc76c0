//! Measures the CPU time that the generated code of one more table adds to a build.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use doudou_test_support::cpu;
use doudou_test_support::table::{grouped, table};

use crate::work::Result;

/// The result is the slope between these numbers of tables.
const TABLES: [u32; 2] = [1, 21];

const MODES: [&[&str]; 3] = [&["--emit=metadata"], &["-Cdebuginfo=2"], &["-Copt-level=3"]];

const OPERATIONS: &str = "
    pub fn person(db: &doudou_db::Db) -> Box<dyn Future<Output = doudou_db::Result<()>> + Send + '_> {
        Box::new(async move {
            let row: domain::Person = db.get(1).await?;
            db.page(dao::person::TEAM.eq(1), 1, 20).await?;
            db.insert(&row).await?;
            db.patch(1, dao::person::AGE.set(2)).await?;
            db.delete::<domain::Person>(1).await
        })
    }";

pub fn print() -> Result<()> {
    let mut rows = Vec::new();
    for (name, uses) in [("struct and generated code", ""), ("and five operations", OPERATIONS)] {
        let few = measure(TABLES[0], uses)?;
        let many = measure(TABLES[1], uses)?;
        let slope =
            |(few, many): (&f64, f64)| grouped((many - few) / f64::from(TABLES[1] - TABLES[0]));
        rows.push([name.to_owned()].into_iter().chain(few.iter().zip(many).map(slope)).collect());
    }
    println!("{}", table(&["CPU ms per table", "generator", "check", "debug", "release"], &rows));
    Ok(())
}

/// Returns the milliseconds of the generator, and of rustc in each mode.
fn measure(tables: u32, uses: &str) -> Result<Vec<f64>> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    let program = std::env::current_exe()?;
    let repeat = |text: &str| -> String {
        let names = ('a'..).take(tables as usize).map(|letter| format!("erson{letter}"));
        names.map(|name| text.replace("erson", &name)).collect()
    };
    fs::write(folder.join("domain.rs"), repeat(&include_str!("domain.rs").replace("//!", "//")))?;
    let root = "pub mod domain; doudou_db::include_tables!(pub mod dao, \"domain\");";
    fs::write(folder.join("lib.rs"), root.to_owned() + &repeat(uses))?;
    let mut times = vec![shortest(Command::new(&program).arg("--generate"), folder)?];
    let outputs = output_folders(&program.with_file_name("build"));
    for mode in MODES {
        let mut rustc = Command::new("rustc");
        rustc.args(["lib.rs", "--edition=2024", "--crate-type=lib"]).args(mode);
        for output in &outputs {
            rustc.arg("-L").arg(output);
        }
        for name in ["doudou_db", "doudou_ddl"] {
            rustc.arg(format!("--extern={name}={}", library(&outputs, name)?.display()));
        }
        times.push(shortest(&mut rustc, folder)?);
    }
    Ok(times)
}

/// Returns the folders `PACKAGE/HASH/out`, in which cargo keeps each build of a crate.
fn output_folders(build: &Path) -> Vec<PathBuf> {
    let builds = entries(build).flat_map(|package| entries(&package.path()));
    builds.map(|build| build.path().join("out")).collect()
}

fn entries(folder: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}

/// Returns the newest build of a dependency of this program.
fn library(outputs: &[PathBuf], name: &str) -> Result<PathBuf> {
    let files = outputs.iter().flat_map(|output| entries(output)).filter(|file| {
        let file = file.file_name().display().to_string();
        file.starts_with(&format!("lib{name}-")) && file.ends_with(".rlib")
    });
    let newest =
        files.max_by_key(|file| file.metadata().and_then(|metadata| metadata.modified()).ok());
    Ok(newest.ok_or_else(|| format!("no build of {name} was found"))?.path())
}

/// Returns the CPU milliseconds of the shorter of two runs.
fn shortest(command: &mut Command, folder: &Path) -> Result<f64> {
    command.current_dir(folder).env("CARGO_MANIFEST_DIR", folder).env("OUT_DIR", folder);
    let used = || cpu::of_children().ok_or("CPU time is available only on Linux");
    let mut run = || -> Result<f64> {
        let before = used()?;
        if !command.stdout(Stdio::null()).status()?.success() {
            return Err(format!("{command:?} failed").into());
        }
        Ok((used()? - before).as_secs_f64() * 1e3)
    };
    Ok(run()?.min(run()?))
}
