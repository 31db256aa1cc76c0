//! Checks that release builds warn and refuse as debug builds do, which are all that the suite runs.

use super::source::{code, crates};

/// The modules that choose the default profile, which `GDD_ENV` overrides, and the default address,
/// which `GDD_HOST` overrides.
const DEFAULTS: [&str; 4] = [
    "doudou-db backend/sqlite",
    "doudou-db options",
    "doudou-rt config/process",
    "doudou-text dotenv",
];

#[test]
fn only_the_default_profile_and_address_depend_on_the_kind_of_build() {
    let mut found = Vec::new();
    for (name, sources) in crates() {
        for (module, tokens) in code(&sources) {
            if tokens
                .windows(4)
                .any(|window| window[0] == "debug_assertions" && window[3] != "inline")
            {
                found.push(format!("{name} {module}"));
            }
        }
    }
    assert_eq!(found, DEFAULTS);
}
