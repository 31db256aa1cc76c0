//! The host name.

use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs};

/// Returns the host name, or `localhost` if it is unknown.
pub(crate) fn host_name() -> String {
    let kernel = fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let variables = ["HOSTNAME", "COMPUTERNAME"].into_iter().filter_map(|name| env::var(name).ok());
    first_name(kernel.into_iter().chain(variables))
}

/// Returns the first name that isn't blank, or else asks `uname`: macOS has no `/proc`, and its
/// shell exports no name.
fn first_name(mut names: impl Iterator<Item = String>) -> String {
    static UNAME: LazyLock<Option<String>> = LazyLock::new(|| {
        String::from_utf8(Command::new("uname").arg("-n").output().ok()?.stdout).ok()
    });
    if let Some(name) = names.find(|name| !name.trim().is_empty()) {
        return name.trim().to_owned();
    }
    match UNAME.as_deref().map(str::trim) {
        Some(name) if !name.is_empty() => name.to_owned(),
        _ => "localhost".to_owned(),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn the_name_is_found_without_proc_and_variables() {
        assert_eq!(first_name(std::iter::once(String::new())), host_name());
    }
}
