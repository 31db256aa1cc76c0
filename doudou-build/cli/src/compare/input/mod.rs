//! Reads the requests of a file, whose content tells its format.

mod access_log;
mod har;
mod http_file;
mod variables;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

use doudou_rt::http::HeaderMap;
use doudou_text::encoding;

use super::request::Request;
use crate::files;
use crate::outcome::{Context, Result, failure};
use access_log::AccessLog;

/// Number of bytes from which the format is recognised.
const SAMPLE: u64 = 64 << 10;

const FORMATS: &str = "give a browser's HAR export, an .http file, or an access log of nginx";

/// One item of a file.
pub(super) enum Entry {
    Request(Request),
    Omitted(Omission),
}

impl From<Result<Request, Omission>> for Entry {
    fn from(result: Result<Request, Omission>) -> Self {
        result.map_or_else(Self::Omitted, Self::Request)
    }
}

/// The reason why a request isn't sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Omission {
    Write,
    NotAGetInALog,
    BodyNotExported,
    NoRoute,
    UnknownVariable,
    OtherProtocol,
    Unreadable,
}

impl Omission {
    /// Returns its name in the JSON report.
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Write => "writes",
            Self::NotAGetInALog => "notGetInLog",
            Self::BodyNotExported => "bodyNotExported",
            Self::NoRoute => "noRoute",
            Self::UnknownVariable => "unknownVariable",
            Self::OtherProtocol => "otherProtocol",
            Self::Unreadable => "unreadable",
        }
    }

    pub(super) fn explanation(self) -> &'static str {
        match self {
            Self::Write => "writes; --writes sends them, if each service has its own database",
            Self::NotAGetInALog => "not a GET, and a log has no bodies",
            Self::BodyNotExported => "the export lacks the body",
            Self::NoRoute => "this project's service has no such route",
            Self::UnknownVariable => "a variable isn't defined",
            Self::OtherProtocol => "not plain HTTP, such as a WebSocket",
            Self::Unreadable => "not a valid request",
        }
    }
}

pub(super) enum Input {
    /// The entries of a HAR or an .http file.
    Listed {
        remaining: std::vec::IntoIter<Entry>,
        total: usize,
    },
    Log(AccessLog),
}

impl Input {
    /// Opens a file, or for `-` the standard input. The headers `given` replace those of the file.
    pub(super) fn open(path: &Path, given: &HeaderMap) -> Result<Self> {
        let is_piped = path == Path::new("-");
        let name = if is_piped { "the standard input".to_owned() } else { files::shown(path) };
        let unreadable = format!("can't read {name}");
        let mut size = None;
        let source: Box<dyn Read> = if is_piped {
            Box::new(io::stdin())
        } else {
            let file = File::open(path).context(&unreadable)?;
            size = file.metadata().ok().map(|metadata| metadata.len());
            Box::new(file)
        };
        let (sample, mut reader) = sampled(source).context(&unreadable)?;
        // This is the first byte of a gzip file.
        if sample.starts_with('\u{1f}') {
            return Err(failure!("{name} is compressed").help("unpack it first"));
        }

        let is_http_file = files::has_extension(path, &["http", "rest"]);
        // An .http file may begin with a `{{variable}}`.
        let is_json =
            sample.trim_start().starts_with('{') && !sample.trim_start().starts_with("{{");
        let looks_like_har =
            is_json && sample.contains("\"log\"") && sample.contains("\"entries\"");
        let entries = if looks_like_har || files::has_extension(path, &["har"]) {
            har::read(reader).context(format_args!("{name} is no valid HAR file"))?
        } else if !is_http_file && access_log::has_request(&sample) {
            return Ok(Self::Log(AccessLog::new(reader, size)));
        } else if is_json {
            Vec::new()
        } else {
            let mut bytes = Vec::new();
            reader.read_to_end(&mut bytes).context(&unreadable)?;
            http_file::read(&encoding::decode(&bytes).context(&unreadable)?, path, given)?
        };
        if entries.is_empty() {
            return Err(failure!("{name} has no requests").help(FORMATS));
        }
        let total = entries.len();
        Ok(Self::Listed { remaining: entries.into_iter(), total })
    }

    pub(super) fn next(&mut self) -> Result<Option<Entry>> {
        match self {
            Self::Listed { remaining, .. } => Ok(remaining.next()),
            Self::Log(log) => log.next().context("can't read the log"),
        }
    }

    /// Returns the part of the file that has been read, unless it is a pipe.
    pub(super) fn percent_read(&self) -> Option<u64> {
        match self {
            Self::Listed { remaining, total } => Some((100 - 100 * remaining.len() / total) as u64),
            Self::Log(log) => log.percent_read(),
        }
    }
}

/// Returns the start of a source, and a reader of all of it, as UTF-8 without a byte-order mark.
fn sampled(mut source: Box<dyn Read>) -> io::Result<(String, Box<dyn BufRead>)> {
    let mut start = Vec::new();
    source.by_ref().take(SAMPLE).read_to_end(&mut start)?;
    // Windows PowerShell writes UTF-16.
    if start.starts_with(&[0xff, 0xfe]) || start.starts_with(&[0xfe, 0xff]) {
        source.read_to_end(&mut start)?;
        start = encoding::decode(&start).map_err(io::Error::other)?.into_bytes();
    }
    if start.starts_with("\u{feff}".as_bytes()) {
        start.drain(.."\u{feff}".len());
    }
    let sample = String::from_utf8_lossy(&start).into_owned();
    Ok((sample, Box::new(BufReader::new(Cursor::new(start).chain(source)))))
}
