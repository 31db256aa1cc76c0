//! Edits of tables and of structs, each followed by the sync in its direction.
//!
//! `DOUDOU_SOAK` is the number of random edits on each database, and `DOUDOU_SEED` the first seed.

mod accounts;
mod blocking;
mod catalogue;
mod choice;
mod consent;
mod costs;
mod diagrams;
mod engine;
mod examples;
mod guesses;
mod key_names;
mod library;
mod meanings;
mod messages;
mod moves;
mod narrow;
mod on_sqlite;
mod order;
mod origins;
mod overview;
mod ownership;
mod package;
mod prefix;
mod project;
mod protection;
mod refusals;
mod renames;
mod replicated;
mod review;
mod routes;
mod saved;
mod selection;
mod sources;
mod spellings;
mod tools;
mod trial;
mod unmanaged;
mod values;
mod variants;
mod wrapper;
mod zones;

use engine::ALL_ENGINES;
use package::Package;
use project::Project;
use trial::Trial;

/// The number of random edits for one seed.
const STEPS: usize = 10;

/// The number of seeds whose structs are compiled.
const COMPILED: usize = 9;

fn variable(name: &str) -> Option<usize> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

async fn run(trial: &mut Trial, seed: usize) -> Result<(), String> {
    // The first seed has every kind of field and column.
    trial.grow((seed > 0).then_some(3)).await?;
    for _ in 0..STEPS {
        trial.step().await?;
    }
    for arguments in ["--pre=south_ sync", "--pre=south_ check", "check"] {
        trial.succeed(arguments)?;
    }
    Ok(())
}

#[tokio::test]
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn random_edits_from_both_sides_keep_the_promises() {
    let first = variable("DOUDOU_SEED").unwrap_or(0);
    let seeds = variable("DOUDOU_SOAK").map_or(1, |edits| edits.div_ceil(STEPS));
    let mut package = Package::default();
    let mut failures = 0;
    let mut synced = [0; 2];
    for seed in first..first + seeds {
        for project in Project::on(ALL_ENGINES).await {
            let mut trial = Trial::new(project, seed).await;
            let outcome = run(&mut trial, seed).await;
            synced = [0, 1].map(|side| synced[side] + trial.synced[side]);
            let project = trial.project;
            if let Err(promise) = outcome {
                failures += 1;
                println!("{}{}", project.text(), project.log);
                println!("BROKEN with seed {seed} on `{}`: {promise}", project.engine);
            } else if seed < first + COMPILED {
                package.add_with_rows(project).await;
            }
        }
    }
    println!("{} edits of tables, {} edits of structs", synced[0], synced[1]);
    assert_eq!(failures, 0);
    assert!(synced.iter().all(|count| *count > 4 * seeds), "too many edits were refused");
    package.run();
}

#[test]
fn the_edits_have_every_attribute() {
    // `down` has an effect only beside a running version. `tenant` puts rules on all keys of a
    // table, which random edits would break. No sync touches a `view`, or reads `shared` and
    // the details of a soft delete.
    let text = [
        trial::CATALOG,
        trial::ROOT,
        "(rename_from, down, live, local_time, set_on_delete, shared, tenant, view)",
    ]
    .concat();
    let words: Vec<_> = text.split(['(', ')', ',', ' ']).collect();
    for attribute in doudou_ddl::parse::ATTRIBUTES {
        assert!(words.contains(&attribute.name), "{}", attribute.name);
    }
}
