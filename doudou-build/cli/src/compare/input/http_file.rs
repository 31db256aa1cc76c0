//! Reads an `.http` file, as the HTTP clients of IDEA and VS Code write it.
//!
//! ```text
//! @id = 7
//!
//! ### A name
//! PUT {{host}}/books/{{id}}
//!     ?notify=true
//! Content-Type: application/json
//!
//! {"title": "Emma"}
//! ```

use std::fs;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use doudou_rt::http::HeaderMap;
use doudou_text::escape::OneLine;

use super::variables::{Unknown, Variables};
use super::{Entry, Omission};
use crate::compare::request::Request;
use crate::outcome::{Context, Failure, Result};
use crate::{files, output};

/// The reason why a block gives no request.
enum Problem {
    Omitted(Omission),
    Variable(Unknown),
    /// It stops the command.
    Fatal(Failure),
}

impl From<Omission> for Problem {
    fn from(reason: Omission) -> Self {
        Self::Omitted(reason)
    }
}

impl From<Unknown> for Problem {
    fn from(unknown: Unknown) -> Self {
        Self::Variable(unknown)
    }
}

/// Reads the requests of the file at `path`. The headers `given` replace its own.
pub(super) fn read(text: &str, path: &Path, given: &HeaderMap) -> Result<Vec<Entry>> {
    let folder = path.parent().unwrap_or(Path::new(""));
    let mut reader = Reader { variables: Variables::default(), folder, given };
    let lines: Vec<&str> = text.lines().collect();
    // VS Code also finds a definition below its use. The first one is the default for that.
    for line in lines.iter().rev() {
        reader.variables.define(line);
    }

    let mut entries = Vec::new();
    let mut unknown_names = Vec::new();
    let mut first_line = 1;
    for block in lines.split(|line| line.starts_with("###")) {
        let request_lines = reader.skip_preamble(block);
        let number = first_line + block.len() - request_lines.len();
        first_line += block.len() + 1;
        let Some((method, url)) = request_lines.first().and_then(|line| request_line(line)) else {
            // Text before the first request isn't counted, so that a file of another kind has no
            // entries.
            if !request_lines.is_empty() && !entries.is_empty() {
                entries.push(Entry::Omitted(Omission::Unreadable));
            }
            continue;
        };
        entries.push(match reader.request(method, url, &request_lines[1..]) {
            Ok(request) => Entry::Request(request),
            Err(Problem::Omitted(reason)) => Entry::Omitted(reason),
            Err(Problem::Fatal(failure)) => return Err(failure),
            Err(Problem::Variable(Unknown(name))) => {
                if !unknown_names.contains(&name) {
                    warn_of_variable(path, number, &name);
                    unknown_names.push(name);
                }
                Entry::Omitted(Omission::UnknownVariable)
            }
        });
    }
    Ok(entries)
}

fn warn_of_variable(path: &Path, line: usize, name: &str) {
    output::warning(format_args!(
        "{}:{line}: the requests with `{}` are left out, because it has no value: add a line \
         `@name = value`, or replace its header with --header",
        files::shown(path),
        OneLine(name)
    ));
}

/// Splits `GET /books HTTP/1.1` into the method and the rest. A URL alone is a GET.
fn request_line(line: &str) -> Option<(&str, &str)> {
    const METHODS: &str =
        "CONNECT DELETE GET GRAPHQL GRPC HEAD OPTIONS PATCH POST PUT TRACE WEBSOCKET";
    let line = line.trim();
    if let Some((word, rest)) = line.split_once([' ', '\t'])
        && METHODS.split(' ').any(|method| method.eq_ignore_ascii_case(word))
    {
        return Some((word, rest.trim()));
    }
    let is_url = ["http://", "https://", "/", "{{"].iter().any(|start| line.starts_with(start));
    if is_url { Some(("GET", line)) } else { None }
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with('#') || line.trim_start().starts_with("//")
}

struct Reader<'a> {
    variables: Variables<'a>,
    /// The folder in which the paths of bodies start.
    folder: &'a Path,
    given: &'a HeaderMap,
}

impl<'a> Reader<'a> {
    /// Reads the comments, definitions and scripts before a request, and returns the other lines.
    fn skip_preamble<'b>(&mut self, mut lines: &'b [&'a str]) -> &'b [&'a str] {
        let mut is_in_script = false;
        while let [line, rest @ ..] = lines {
            let line = line.trim();
            // A script is `< {% … %}`, which may span several lines, or `< file`.
            if is_in_script {
                is_in_script = !line.ends_with("%}");
            } else if line.starts_with('<') {
                is_in_script = line.contains("{%") && !line.ends_with("%}");
            } else if !line.is_empty() && !is_comment(line) && !self.variables.define(line) {
                break;
            }
            lines = rest;
        }
        lines
    }

    /// Builds a request from its first line and the `lines` after that.
    fn request(&self, method: &str, url: &str, mut lines: &[&str]) -> Result<Request, Problem> {
        let mut url = url.to_owned();
        // The URL may continue on further lines, with comments between them.
        while let [line, rest @ ..] = lines {
            if !is_comment(line) {
                if !line.trim_start().starts_with(['?', '&', '/']) {
                    break;
                }
                url = without_version(&url).to_owned() + line.trim();
            }
            lines = rest;
        }
        let url = self.variables.fill_url(without_version(&url))?;
        let mut request = Request::new(method, url.as_bytes())?;

        let end_of_head = lines.iter().position(|line| line.trim().is_empty() || is_handler(line));
        let (head, body) = lines.split_at(end_of_head.unwrap_or(lines.len()));
        for line in head.iter().filter(|line| !is_comment(line)) {
            let (name, value) = line.split_once(':').ok_or(Omission::Unreadable)?;
            // A header that is replaced may have a variable that only a script sets.
            if !self.given.contains_key(name.trim()) {
                request.add_header(name, &with_encoded_login(self.variables.fill(value)?))?;
            }
        }

        let media_type = request.headers.get("content-type").and_then(|value| value.to_str().ok());
        request.body = self.body(body, media_type.unwrap_or_default())?.into();
        Ok(request)
    }

    fn read_file(&self, name: &str) -> Result<Vec<u8>, Problem> {
        let path = self.folder.join(self.variables.fill(name.trim())?);
        let unreadable = format!("can't read the body in {}", files::shown(&path));
        fs::read(&path).context(unreadable).map_err(Problem::Fatal)
    }

    fn body(&self, lines: &[&str], media_type: &str) -> Result<Vec<u8>, Problem> {
        let is_form = media_type.starts_with("application/x-www-form-urlencoded");
        let mut parts = Vec::new();
        for line in body_lines(lines) {
            if let Some(file) = line.strip_prefix("< ") {
                parts.push(self.read_file(file)?);
            } else if let Some(file) = line.strip_prefix("<@ ") {
                // VS Code replaces the variables in such a file.
                let text =
                    String::from_utf8(self.read_file(file)?).or(Err(Omission::Unreadable))?;
                parts.push(self.variables.fill(&text)?.into_bytes());
            } else if is_form {
                // JetBrains allows spaces around the separators.
                let line = line.trim().replace(" = ", "=").replace(" &", "&").replace("& ", "&");
                parts.push(self.variables.fill(&line)?.into_bytes());
            } else {
                parts.push(self.variables.fill(line)?.into_bytes());
            }
        }
        let line_break = match media_type {
            _ if is_form => "",
            _ if media_type.starts_with("multipart/") => "\r\n",
            _ => "\n",
        };
        Ok(parts.join(line_break.as_bytes()))
    }
}

/// Returns the lines of the body, among those that follow a request's headers.
fn body_lines<'a, 'b>(lines: &'a [&'b str]) -> &'a [&'b str] {
    let end = lines.iter().position(|line| is_handler(line)).unwrap_or(lines.len());
    let mut lines = &lines[..end];
    while let [first, rest @ ..] = lines
        && first.trim().is_empty()
    {
        lines = rest;
    }
    // The comments before the next `###` aren't a part of the body.
    while let [rest @ .., last] = lines
        && (last.trim().is_empty() || is_comment(last))
    {
        lines = rest;
    }
    lines
}

fn without_version(url: &str) -> &str {
    url.rsplit_once(" HTTP/").map_or(url, |(url, _)| url.trim_end())
}

/// Whether a line starts what IDEA does with the response: a script, a file for it, or a
/// reference to an earlier one.
fn is_handler(line: &str) -> bool {
    ["> ", ">>", "<> "].iter().any(|start| line.starts_with(start))
}

/// Encodes `Basic user password` and `Basic user:password`, which both editors allow.
fn with_encoded_login(value: String) -> String {
    let Some(login) = value.trim().strip_prefix("Basic ") else { return value };
    match login.trim().split_once([' ', ':']) {
        Some((user, password)) => {
            format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
        }
        None => value,
    }
}
