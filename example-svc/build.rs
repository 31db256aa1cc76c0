//! Turns `src/svc.rs` into the server, the client and the OpenAPI document, and `src/domain/`
//! into the ORM.

// Only its features are needed, for garde's macro, and cargo would report it as unused.
use regex as _;

fn main() {
    doudou_build::compile("svc.rs");
    doudou_ddl::compile("domain");
}
