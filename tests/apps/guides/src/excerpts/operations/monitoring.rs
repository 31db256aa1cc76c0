//! The guides to logs, traces and the overview.

use doudou_rt::{Context, Server, Service};

fn log(id: u64) {
    tracing::info!(book = id, "the book was sold");
}

#[tracing::instrument(skip_all, fields(book = id))]
async fn load_cover(id: u64) {
    tracing::info!(source = "cache", "loading the cover");
}

fn print_trace_id(context: &Context) {
    if let Some(trace) = context.trace() {
        println!("trace {}", trace.trace_id());
    }
}

fn name_the_build(service: impl Service) {
    let time = option_env!("BUILD_TIME").unwrap_or_default();
    let server = Server::new(service).build_info("ci", time);
}
