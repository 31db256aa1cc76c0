//! Parses the address of a registry's server.

use doudou_rt::client::Client;
use doudou_rt::http::Uri;

/// Returns a client for a URL, or for a host with an optional port. `default_path` applies to an
/// address without a path. An error doesn't quote the address, which may have a password.
pub(crate) fn client(
    address: &str,
    default_port: u16,
    default_path: &str,
) -> Result<Client, String> {
    if address.is_empty() {
        return Err("an address is empty".to_owned());
    }
    if address.contains(['@', '?', '#']) {
        return Err("it must have no user, password or query".to_owned());
    }
    let has_scheme = address.contains("://");
    let url = if has_scheme { address.to_owned() } else { format!("http://{address}") };
    let uri: Uri = url.parse().map_err(|_| "it isn't a URL")?;
    let (Some(scheme), Some(authority)) = (uri.scheme(), uri.authority()) else {
        return Err("it has no host".to_owned());
    };
    let port = if has_scheme || authority.as_str() != authority.host() {
        String::new()
    } else {
        format!(":{default_port}")
    };
    let path = match uri.path().trim_end_matches('/') {
        "" => default_path,
        path => path,
    };
    Client::new(&format!("{scheme}://{authority}{port}{path}")).map_err(|error| error.to_string())
}
