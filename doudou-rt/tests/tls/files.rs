//! Certificate and key files that a test can replace.

use std::fs;

use doudou_rt::Config;
use tempfile::TempDir;

pub(crate) struct Files(TempDir);

impl Files {
    pub(crate) fn of(name: &str) -> Self {
        let files = Self(tempfile::tempdir().unwrap());
        files.copy(name);
        files
    }

    /// Returns settings that point to the files. The server reads them when it binds.
    pub(crate) fn config(&self) -> Config {
        let file = |name: &str| self.0.path().join(name);
        let tls_cert = file("cert.pem");
        let tls_key = file("key.pem");
        Config { tls_cert, tls_key, ..crate::server::service::config() }
    }

    /// Overwrites the files with the test certificate and key called `name`.
    pub(crate) fn copy(&self, name: &str) {
        let (cert, key) = match name {
            "first" => (
                include_str!("../../../tests/fixtures/tls/first.cert.pem"),
                include_str!("../../../tests/fixtures/tls/first.key.pem"),
            ),
            "second" => (
                include_str!("../../../tests/fixtures/tls/second.cert.pem"),
                include_str!("../../../tests/fixtures/tls/second.key.pem"),
            ),
            _ => panic!("there is no certificate of {name}"),
        };
        self.write("cert.pem", cert);
        self.write("key.pem", key);
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }
}
