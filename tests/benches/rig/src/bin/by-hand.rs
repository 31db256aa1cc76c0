//! Serves the hand-written service. Arguments: the address to listen on, and optionally `tuned` for
//! a single-threaded runtime and hyper's fastest options.

use doudou_bench_rig::{Error, by_hand, process};
use tokio::runtime::Builder;

fn main() -> Result<(), Error> {
    let tuned = std::env::args().nth(2).is_some_and(|form| form == "tuned");
    let server = by_hand::serve(process::address()?, tuned);
    if !tuned {
        return process::run_on_worker(server);
    }
    Builder::new_current_thread().enable_io().build()?.block_on(server)?;
    Ok(())
}
