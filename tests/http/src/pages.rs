//! Runs the Rust blocks of the manual as doctests.
//!
//! Pages that show whole packages are built by `tests/projects`, `tests/apps` and the tests of the
//! command.

#[doc = include_str!("../../../docs/guides/cluster.md")]
mod guides_cluster {}
#[doc = include_str!("../../../docs/guides/errors.md")]
mod guides_errors {}
#[doc = include_str!("../../../docs/guides/events.md")]
mod guides_events {}
#[doc = include_str!("../../../docs/guides/middleware.md")]
mod guides_middleware {}
#[doc = include_str!("../../../docs/guides/overload.md")]
mod guides_overload {}
#[doc = include_str!("../../../docs/guides/settings.md")]
mod guides_settings {}
#[doc = include_str!("../../../docs/guides/state.md")]
mod guides_state {}
#[doc = include_str!("../../../docs/guides/testing.md")]
mod guides_testing {}
#[doc = include_str!("../../../docs/guides/typescript.md")]
mod guides_typescript {}
#[doc = include_str!("../../../docs/guides/web.md")]
mod guides_web {}
#[doc = include_str!("../../../docs/reference/build-script.md")]
mod reference_build_script {}
#[doc = include_str!("../../../docs/reference/clients.md")]
mod reference_clients {}
#[doc = include_str!("../../../docs/reference/limits.md")]
mod reference_limits {}
#[doc = include_str!("../../../docs/reference/server.md")]
mod reference_server {}
