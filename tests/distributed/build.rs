//! Generates the services and the ORM of the tests.

use std::fs;
use std::io::Write as _;
use std::path::Path;

fn main() {
    doudou_build::compile("bank.rs");
    doudou_build::compile("board.rs");
    doudou_build::compile("busy.rs");
    doudou_build::configure().mock(true).compile("desk.rs");
    doudou_build::compile("ledger.rs");
    doudou_build::compile("portal.rs");
    doudou_build::compile("press.rs");
    doudou_build::compile("vault.rs");
    doudou_ddl::compile("domain");
    doudou_ddl::compile("owned");
    doudou_ddl::compile("tree");
    compile_distributed("src/spread.rs").expect("OUT_DIR is writable");
}

/// Compiles a domain from a copy in a package that sets `distribute-tenants`.
fn compile_distributed(domain: &str) -> std::io::Result<()> {
    let package = Path::new(&std::env::var_os("OUT_DIR").unwrap_or_default()).join("package");
    fs::create_dir_all(package.join("src"))?;
    for (from, to) in [("src/spread.toml", "Cargo.toml"), (domain, domain)] {
        println!("cargo::rerun-if-changed={from}");
        let mut copy = fs::File::create(package.join(to))?;
        copy.write_all(&fs::read(from)?)?;
        // Cargo would run the script again for an input that is newer than its start.
        copy.set_modified(fs::metadata(from)?.modified()?)?;
    }
    doudou_ddl::compile(package.join(domain));
    Ok(())
}
