//! The versions that a node reports: of its services, the runtime and the compiler.

use std::borrow::Cow;

use serde::Deserialize;

use super::Description;

/// The version of the compiler that built the runtime.
pub(crate) const RUST: &str = env!("DOUDOU_RUSTC_VERSION");

/// The version of the runtime.
pub(crate) const DOUDOU: &str = env!("CARGO_PKG_VERSION");

/// Fails the build of a server that another version of doudou-build has generated. Cargo allows that
/// pair if the two versions are incompatible.
///
/// # Panics
///
/// If `generator` isn't the version of the runtime.
pub const fn require_same_version(generator: &str) {
    assert!(
        generator.eq_ignore_ascii_case(DOUDOU),
        "doudou-build and doudou-rt have different versions: give both the same one in Cargo.toml"
    );
}

/// Returns the version in the service's OpenAPI document, or an empty string.
pub(crate) fn of(service: &Description) -> Cow<'static, str> {
    #[derive(Deserialize)]
    struct Top<'a> {
        #[serde(borrow)]
        info: Info<'a>,
    }

    #[derive(Deserialize)]
    struct Info<'a> {
        #[serde(borrow)]
        version: Cow<'a, str>,
    }

    let top = service.openapi.and_then(|text| serde_json::from_str::<Top<'_>>(text).ok());
    top.map_or_default(|top| top.info.version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_of_a_service_is_that_of_its_document() {
        let version =
            |openapi| of(&Description { name: "Users", routes: &[], openapi, peer: false });
        assert_eq!(version(Some(r#"{"info":{"title":"A","version":"1.2"},"paths":{}}"#)), "1.2");
        assert_eq!(version(Some(r#"{"info":{"version":"\"1\""}}"#)), "\"1\"");
        for none in [None, Some("{}"), Some("not a document"), Some(r#"{"info":{"version":1}}"#)] {
            assert_eq!(version(none), "", "{none:?}");
        }
    }

    #[test]
    #[should_panic(expected = "give both the same one")]
    fn a_server_of_another_version_is_refused() {
        require_same_version("0.1.13");
    }
}
