//! Requests to generated servers: see `tests/http/src/fuzzing/requests.rs`.
#![no_main]

use doudou_http_tests::fuzzing::requests;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    requests::run(bytes);
});
