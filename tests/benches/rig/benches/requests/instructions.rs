//! Instructions per request, and the goals for them.

use std::path::Path;

use doudou_bench_rig::load::{CONNECTION, HEADERS, SCENARIOS};
use doudou_bench_rig::process::Program;
use doudou_bench_rig::table::{goal, grouped, table};
use doudou_bench_rig::{Error, callgrind};

use super::{BARE, LAST_OF_64, PER_CORE, STACK};

/// Returns a table whose baseline is the first program. The profiles stay in `profiles`.
pub(super) fn measure(programs: &[Program], profiles: &Path) -> Result<String, Error> {
    let [page, user, ping] = SCENARIOS;
    let scenarios = [page, user, ping, HEADERS, CONNECTION];
    let mut counts: Vec<Vec<f64>> = Vec::new();
    for program in programs {
        counts.push(callgrind::count(program, &scenarios, profiles)?);
    }
    let rows: Vec<Vec<String>> = programs
        .iter()
        .zip(&counts)
        .map(|(program, own)| {
            let mut row = vec![program.name.clone()];
            for (own, first) in own.iter().zip(&counts[0]) {
                row.extend([grouped(*own), format!("{:.3}", own / first)]);
            }
            row
        })
        .collect();
    let columns = scenarios.iter().flat_map(|scenario| [scenario.name, "ratio"]);
    let mut text = table(&[""].into_iter().chain(columns).collect::<Vec<_>>(), &rows);
    let of = |name| programs.iter().position(|program| program.name == name).map(|at| &counts[at]);
    if let [Some(bare), Some(stack), Some(per_core), Some(last)] =
        [BARE, STACK, PER_CORE, LAST_OF_64].map(of)
    {
        text.push('\n');
        for (name, own, baseline, columns, limit) in [
            ("bare", bare, &counts[0], 0..3, 1.0),
            ("default stack", stack, &counts[0], 0..3, 1.1),
            ("per core", per_core, &counts[0], 0..3, 0.9),
            ("new connection", bare, &counts[0], 4..5, 1.05),
            ("the last of 64 services beside the only one", last, bare, 0..3, 1.05),
        ] {
            text += &goal(name, columns.map(|at| own[at] / baseline[at]), limit);
        }
    }
    Ok(text)
}
