//! Spreads independent work over the available cores.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

/// Number of items that a thread takes at a time. Fewer aren't worth starting a thread.
const BATCH: usize = 16;
/// Maximum number of threads. With more, the sequential steps dominate.
const MAX_THREADS: usize = 8;
/// The usual stack size of a main thread, which deeply nested syntax needs.
const STACK_BYTES: usize = 8 << 20;

/// Applies `work` to each item and returns the results in the order of the items.
pub fn map<'a, T: Sync, R: Send>(items: &'a [T], work: impl Fn(&'a T) -> R + Sync) -> Vec<R> {
    let wanted = MAX_THREADS.min(items.len() / BATCH);
    if wanted < 2 {
        return items.iter().map(work).collect();
    }
    let threads = thread::available_parallelism().map_or(1, |cores| wanted.min(cores.get()));
    let next = AtomicUsize::new(0);
    let batch = || {
        let number = next.fetch_add(1, Ordering::Relaxed);
        Some((number, items.chunks(BATCH).nth(number)?.iter().map(&work).collect::<Vec<R>>()))
    };
    let run = || std::iter::from_fn(batch).collect::<Vec<_>>();
    let mut batches = thread::scope(|scope| {
        // If a thread can't be started, the others take its share.
        let start =
            |_| thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, run).ok();
        let workers: Vec<_> = (1..threads).filter_map(start).collect();
        let mut batches = run();
        for worker in workers {
            batches.extend(worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        batches
    });
    batches.sort_unstable_by_key(|(number, _)| *number);
    let mut all = Vec::with_capacity(items.len());
    for (_, mut results) in batches {
        all.append(&mut results);
    }
    all
}

/// Drops the items, on another thread if they are many. That thread isn't waited for.
pub fn discard<T: Send + 'static>(items: Vec<T>) {
    if items.len() >= BATCH * MAX_THREADS {
        // If the thread can't be started, the items are dropped here.
        let _ = thread::Builder::new().spawn(move || drop(items));
    }
}
