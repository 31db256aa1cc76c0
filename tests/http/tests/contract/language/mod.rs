//! Checks that the service language does what `docs/reference/service-language.md` says.
//!
//! The build script generates the services (see `build/`). Diagnostics are golden files in
//! `cases/`.

mod bodies;
mod conformance;
mod contract;
mod document;
mod forms;
mod guards;
mod guide;
mod habits;
mod jackson;
mod lenient;
mod lenient_texts;
mod lookalikes;
mod matrix;
mod mistakes;
mod names;
mod pitfalls;
mod portable;
mod queries;
mod results;
mod senders;
mod severity;
mod style;
#[path = "build/table.rs"]
mod table;
mod tolerances;
#[path = "build/unions.rs"]
mod unions;
mod warned;
mod wire_types;

#[allow(dead_code, unreachable_pub, non_snake_case, missing_debug_implementations)]
#[allow(clippy::all, clippy::pedantic, clippy::use_self)]
mod generated {
    include!(concat!(env!("OUT_DIR"), "/language/mod.rs"));
}

use doudou_build::{Builder, Error};
use doudou_rt::client::ClientError;
use serde_json::Value;

/// Runs the generator on a source text. Returns the document, or the diagnostics of its errors.
fn generate(builder: Builder, source: &str) -> Result<Value, Box<doudou_build::Diagnostics>> {
    let dir = tempfile::tempdir().unwrap();
    let out = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("svc.rs"), source).unwrap();
    match builder.root(dir.path()).out_dir(out.path()).try_compile("svc.rs") {
        Ok(output) if output.diagnostics.has_errors() => Err(Box::new(output.diagnostics)),
        Ok(_) => {
            let document = std::fs::read(out.path().join("svc.openapi.json")).unwrap();
            Ok(serde_json::from_slice(&document).unwrap())
        }
        Err(Error::Service(diagnostics)) => Err(diagnostics),
        Err(error) => panic!("{error}"),
    }
}

/// Returns the `errors` of a 400 response, without their `detail` and bound.
fn violations(error: &ClientError) -> Vec<Value> {
    let ClientError::Problem(problem) = error else { panic!("{error:?}") };
    assert_eq!(problem.status, 400);
    let mut errors: Vec<Value> = problem.get("errors").unwrap();
    for error in &mut errors {
        error.as_object_mut().unwrap().retain(|key, _| !["detail", "min", "max"].contains(&&**key));
    }
    errors
}
