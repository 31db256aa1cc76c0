//! Long responses that the server or the client ends early.

use std::io::Read;
use std::process::Child;
use std::thread;

use crate::faults::frames::{Frames, HEADERS, get};
use crate::faults::process::{MODES, Target, VERSIONS, curl_command};

/// Starts curl and waits for the first byte of the body.
fn download(target: &Target, version: &str, path: &str) -> Child {
    let mut curl =
        curl_command(&[version], &format!("http://{}{path}", target.address)).spawn().unwrap();
    curl.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    curl
}

#[test]
fn event_streams_end_without_an_error_at_shutdown() {
    for mode in MODES {
        let mut target = Target::start(&[("MODE", mode), ("GDD_GRACE_TIMEOUT", "1h")]);
        thread::scope(|scope| {
            let [http1, http2] = VERSIONS;
            for (version, path) in
                [(http1, "/one-event"), (http2, "/one-event"), (http1, "/many-events")]
            {
                let curl = download(&target, version, path);
                scope.spawn(move || {
                    let output = curl.wait_with_output().unwrap();
                    assert_eq!(output.status.code(), Some(0), "{mode} {version} {path}");
                    assert!(output.stdout.ends_with(b"\n\n"));
                });
            }
            target.signal("TERM");
        });
        assert_eq!(target.exit_code(), Some(0));
    }
}

#[test]
fn idle_clients_and_subscribers_that_dont_read_dont_fail_the_shutdown() {
    const INITIAL_WINDOW_SIZE: u16 = 4;
    let all = [("/many-events", 1), ("/one-event", 1000), ("/ping", 1000)];
    for (grace, requests) in [("1h", &all[..]), ("0", &all[..1])] {
        let mut target = Target::start(&[
            ("GDD_GRACE_TIMEOUT", grace),
            ("GDD_IDLE_TIMEOUT", "0"),
            ("GDD_WRITE_TIMEOUT", "0"),
        ]);
        let connect = |&(path, window)| {
            let mut client =
                Frames::connect_with(&target.address, &[(INITIAL_WINDOW_SIZE, window)]);
            client.send(&get(1, path)).unwrap();
            while client.frame().unwrap().kind != HEADERS {}
            client
        };
        let _clients: Vec<_> = requests.iter().map(connect).collect();
        target.signal("TERM");
        assert_eq!(target.exit_code(), Some(0), "{grace}");
    }
}

#[test]
fn the_access_log_has_the_bytes_that_were_sent_when_the_client_left() {
    for mode in MODES {
        for version in VERSIONS {
            let mut target = Target::start(&[("MODE", mode), ("GDD_ACCESS_LOG", "on")]);
            let mut curl = download(&target, version, "/large");
            assert!(!target.log().contains(" bytes="), "{mode} {version}");
            curl.kill().unwrap();
            curl.wait().unwrap();
            target.wait_for_log("aborted=true");
            let log = target.log();
            let bytes = log.split(' ').find_map(|field| field.strip_prefix("bytes=")).unwrap();
            assert!((1..64 << 20).contains(&bytes.parse::<u64>().unwrap()), "{log}");

            assert!(download(&target, version, "/ping").wait().unwrap().success());
            target.wait_for_log(" bytes=4 ");
            assert_eq!(target.log().matches("aborted").count(), 1);
        }
    }
}
