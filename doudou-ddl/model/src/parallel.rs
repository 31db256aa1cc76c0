//! Spreads independent work over the available cores.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

use doudou_text::stack;

/// Number of items that a thread takes at a time. Fewer aren't worth starting a thread.
const BATCH: usize = 16;
/// Maximum number of threads. With more, the sequential steps dominate.
const MAX_THREADS: usize = 8;

/// Applies `work` to each item and returns the results in the order of the items.
pub fn map<'a, T: Sync, R: Send>(items: &'a [T], work: impl Fn(&'a T) -> R + Sync) -> Vec<R> {
    let max_threads = MAX_THREADS.min(items.len() / BATCH);
    if max_threads < 2 {
        return items.iter().map(&work).collect();
    }

    // Each batch has its own slot, so the order doesn't depend on which thread finishes first.
    let mut slots: Vec<Mutex<Option<Vec<R>>>> = Vec::new();
    slots.resize_with(items.len().div_ceil(BATCH), Mutex::default);
    spread(max_threads, slots.len(), &|number| {
        let batch = &items[number * BATCH..items.len().min((number + 1) * BATCH)];
        let results: Vec<R> = batch.iter().map(&work).collect();
        *slots[number].lock().unwrap_or_else(PoisonError::into_inner) = Some(results);
    });

    let mut all_results = Vec::with_capacity(items.len());
    for slot in &mut slots {
        if let Some(results) = slot.get_mut().unwrap_or_else(PoisonError::into_inner) {
            all_results.append(results);
        }
    }
    all_results
}

/// Calls `work` with each number below `count`, on at most `max_threads` threads. It isn't generic,
/// so that the code for threads is compiled once.
fn spread(max_threads: usize, count: usize, work: &(dyn Fn(usize) + Sync)) {
    let threads = thread::available_parallelism().map_or(1, |cores| max_threads.min(cores.get()));
    let next = AtomicUsize::new(0);
    let work_until_done = || {
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= count {
                break;
            }
            work(number);
        }
    };

    thread::scope(|scope| {
        // The calling thread works too, so one thread fewer is started.
        let mut workers = Vec::new();
        for _ in 1..threads {
            let builder = thread::Builder::new().stack_size(stack::BYTES);
            // If a thread can't be started, the others take its share.
            if let Ok(worker) = builder.spawn_scoped(scope, work_until_done) {
                workers.push(worker);
            }
        }
        work_until_done();
        for worker in workers {
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    });
}

/// Drops the items, on another thread if they are many. That thread isn't waited for.
pub fn discard<T: Send + 'static>(items: Vec<T>) {
    if items.len() >= BATCH * MAX_THREADS {
        // If the thread can't be started, the items are dropped here.
        let _ = thread::Builder::new().spawn(move || drop(items));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_item_has_its_result_in_order() {
        for count in 0..5 * super::BATCH {
            let items: Vec<_> = (0..count).collect();
            assert_eq!(super::map(&items, |item| item + 1), (1..=count).collect::<Vec<_>>());
        }
    }
}
