//! Sources of services: see `tests/http/src/fuzzing/svc.rs`.
#![no_main]

use doudou_http_tests::fuzzing::svc;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    svc::run(bytes);
});
