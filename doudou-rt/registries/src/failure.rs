//! Describes a failed request to a registry, for logs and for the overview.

use doudou_rt::client::ClientError;
use doudou_rt::config::Secret;
use serde::Deserialize;

/// Maximum number of characters that are quoted from a response.
const QUOTED: usize = 300;

/// An error of Nacos. Consul sends plain text.
#[derive(Deserialize)]
struct JsonError {
    message: String,
    /// The details in the API v3.
    data: Option<String>,
}

/// Returns the server and the cause, without the `secrets` that the request had. `prefix` begins
/// the names of the registry's variables.
pub(crate) fn describe<'a>(
    error: &ClientError,
    url: &str,
    prefix: &str,
    secrets: impl IntoIterator<Item = &'a Secret>,
) -> String {
    let (Some(status), Some(body)) = (error.status(), error.body()) else {
        return match error {
            // A transport error's message already has the URL. A refused certificate may look like
            // any closed connection.
            ClientError::Transport(_) if url.starts_with("https:") => format!(
                "{error}; if the server is up, check {prefix}_CA_CERT and {prefix}_CLIENT_CERT"
            ),
            ClientError::Transport(_) => error.to_string(),
            ClientError::Problem(problem) => format!("{url}: status {}", problem.status),
            _ => format!("{url}: {error}"),
        };
    };
    let mut text = match serde_json::from_slice(body) {
        Ok(JsonError { message, data }) => data.unwrap_or(message),
        Err(_) => String::from_utf8_lossy(body).into_owned(),
    };
    // A proxy's error page may repeat the headers of the request.
    for secret in secrets.into_iter().map(Secret::expose).filter(|secret| !secret.is_empty()) {
        text = text.replace(secret, "…");
    }
    let words: Vec<&str> = text.split(char::is_control).filter(|part| !part.is_empty()).collect();
    let quote: String = words.join(" ").chars().take(QUOTED).collect();
    let separator = if quote.is_empty() { "" } else { ": " };
    format!("{url}: status {status}{separator}{quote}")
}
