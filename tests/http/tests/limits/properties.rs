//! For random recursive types and bodies, work is proportional to the size of the body.

use doudou_test_support::numbers::Numbers;

use crate::random_types::{GROUPS, body};
use crate::support::post;

#[allow(dead_code, clippy::all, clippy::use_self, reason = "generated, and only decoded")]
pub mod svc {
    include!(concat!(env!("OUT_DIR"), "/random/types.rs"));
}
doudou_rt::include_service!(mod api, "random_types");

#[test]
fn work_and_responses_are_bounded_by_the_size_of_the_body() {
    let mut numbers = Numbers(13);
    let mut limited = 0;
    for group in 0..GROUPS {
        let path = format!("/tree/{group}");
        // Small increments make a missing limit fail an assertion before it hangs the test.
        for levels in (2..=42).step_by(4) {
            for noisy in [false, true, true] {
                let body = body(group, levels, noisy.then_some(&mut numbers));
                let response = post(api::RandomServer::new(()), &path, &body);
                let work = &response.work;
                let size = body.len() as u64;
                let case = format!("{path} {body}: {work:?} {}", response.text);
                assert!(work.count_total <= 2048 * size, "{case}");
                // A result of 1,024 values is always allowed, and a map takes hundreds of bytes.
                assert!(work.bytes_max <= 512 * 1024 + 1024 * size, "{case}");
                assert!(response.text.len() <= 1024, "{case}");
                let is_limited = levels > 6 && response.hit_work_limit();
                assert!(noisy || is_limited || response.status == 204, "{case}");
                limited += usize::from(is_limited);
            }
        }
    }
    assert!(limited > 50, "only {limited} bodies were costly");
}
