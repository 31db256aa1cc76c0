//! Runs the fuzz targets on a fixed set of seeded inputs.

use doudou_http_tests::fuzzing::{requests, svc};
use doudou_test_support::numbers::Numbers;

#[test]
fn fuzzed_sources_do_not_panic_the_generator() {
    let mut numbers = Numbers(1);
    let inputs = 1000;
    let services = (0..inputs).filter(|_| svc::run(&numbers.bytes(24))).count();
    assert!(services > inputs / 10, "only {services} of the sources were still services");
}

#[test]
fn fuzzed_requests_cause_no_panic_or_server_error() {
    let mut numbers = Numbers(2);
    for (number, name) in requests::NAMES.iter().enumerate() {
        let mut good = 0;
        let mut refused = 0;
        for _ in 0..2000 {
            let mut bytes = numbers.bytes(200);
            bytes[0] = u8::try_from(number).unwrap();
            match requests::run(&bytes) {
                Some(200..=299) => good += 1,
                Some(_) => refused += 1,
                None => {}
            }
        }
        assert!(good > 200 && refused > 50, "`{name}` answers {good} and refuses {refused}");
    }
}

#[test]
fn every_mocked_case_is_fuzzed() {
    let options = include_str!("../../../support/src/cases.rs");
    let (_, mocked) = options.split_once("let mocked = [").unwrap();
    let (mocked, _) = mocked.split_once(']').unwrap();
    let mocked: Vec<&str> = mocked.split(',').map(|name| name.trim().trim_matches('"')).collect();
    for name in mocked.iter().filter(|name| !name.is_empty()) {
        assert!(requests::NAMES.contains(name), "`{name}` is missing in requests.rs");
    }
}
