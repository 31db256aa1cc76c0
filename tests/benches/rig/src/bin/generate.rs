//! Runs the generator once and prints the nanoseconds that it took.
//!
//! Arguments: the package folder, the output folder and a mode. `parse` runs only the Rust parser.
//! `check` runs the generator with all outputs disabled. `server`, `client`, `openapi` or a list
//! such as `server,client` selects the outputs. `fields=1000` generates that service of [`growth`]
//! in the output folder instead.

use std::fs;
use std::time::Instant;

use doudou_bench_rig::{Error, cpu, growth};

fn main() -> Result<(), Error> {
    let mut arguments = std::env::args().skip(1);
    let mut next = || arguments.next().ok_or("an argument is missing: FOLDER OUT_FOLDER WHAT");
    let root = next()?;
    let out = next()?;
    let what = next()?;
    let text = fs::read_to_string(format!("{root}/src/svc.rs"))?;

    let clock = Instant::now();
    let start = cpu::of_this_thread();
    if what == "parse" {
        syn::parse_file(&text)?;
    } else if let Some((name, count)) = what.split_once('=') {
        let dimension = growth::DIMENSIONS.iter().find(|dimension| dimension.name == name);
        dimension.ok_or("unknown service")?.generate(count.parse()?, out.as_ref())?;
    } else {
        let wanted = |product| what.split(',').any(|word| word == product);
        doudou_build::configure()
            .root(root)
            .out_dir(out)
            .server(wanted("server"))
            .client(wanted("client"))
            .openapi(wanted("openapi"))
            .try_compile("svc.rs")?;
    }
    let time = match (start, cpu::of_this_thread()) {
        (Some(start), Some(end)) => end - start,
        _ => clock.elapsed(),
    };
    print(&time.as_nanos().to_string());
    Ok(())
}

#[expect(clippy::print_stdout, reason = "it is what this program is for")]
fn print(text: &str) {
    println!("{text}");
}
