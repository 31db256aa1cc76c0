//! Uses of every public item of the released crates. The test is that they compile.
//!
//! `tests/tools/api/snapshot.py` generates the included files at a release. Don't edit them.
#![allow(warnings, clippy::all, clippy::pedantic, clippy::nursery, reason = "generated code")]

fn uses() {
    include!("doudou_build.rs.in");
    include!("doudou_cluster.rs.in");
    include!("doudou_context.rs.in");
    include!("doudou_db.rs.in");
    include!("doudou_ddl.rs.in");
    include!("doudou_jobs.rs.in");
    include!("doudou_registries.rs.in");
    include!("doudou_rt.rs.in");
}
