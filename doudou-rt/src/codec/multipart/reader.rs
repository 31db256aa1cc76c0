//! A streaming parser for `multipart/form-data` (RFC 7578, RFC 2046 §5.1).
//!
//! The crate multer isn't used because it doesn't bound its buffer or the headers of a part.
//! It also misreads file names that end in a backslash.

use crate::body::disposition::Disposition;
use crate::codec::Rejection;
use crate::codec::body::unreadable;
use crate::{Body, Problem};
use bytes::{Buf, Bytes, BytesMut};
use http_body_util::BodyExt;
use memchr::memmem::{Finder, find};

/// Maximum size of the headers of a part, in bytes.
const LARGEST_HEAD: usize = 16 * 1024;

/// Reads parts in order, buffering only the next chunk.
pub(super) struct Reader {
    body: Body,
    /// Bytes received but not yet returned.
    buffer: BytesMut,
    /// The end of a part: CRLF, two hyphens and the boundary.
    delimiter: Finder<'static>,
}

/// The headers of a part.
#[derive(Debug, Default)]
pub(super) struct Head {
    pub(super) disposition: Disposition,
    pub(super) content_type: Option<String>,
    /// The value of `content-transfer-encoding`; empty if there is none.
    pub(super) encoding: String,
}

impl Reader {
    pub(super) fn new(body: Body, boundary: &str) -> Self {
        let delimiter = format!("\r\n--{boundary}");
        // The line end makes the first boundary look like the others.
        let buffer = BytesMut::from("\r\n");
        Self { body, buffer, delimiter: Finder::new(delimiter.as_bytes()).into_owned() }
    }

    /// Skips the preamble.
    pub(super) async fn begin(&mut self) -> Result<(), Rejection> {
        while self.chunk().await?.is_some() {}
        Ok(())
    }

    /// Reads the headers of the next part. The previous part must be fully read. After the last
    /// part, drains the body and returns `None`.
    pub(super) async fn head(&mut self) -> Result<Option<Head>, Rejection> {
        // Two hyphens follow the last boundary.
        while self.buffer.len() < 2 {
            self.fill().await?;
        }
        if self.buffer.starts_with(b"--") {
            self.finish().await?;
            return Ok(None);
        }

        // An empty line ends the headers.
        let end = loop {
            match find(&self.buffer, b"\r\n\r\n") {
                Some(at) if at <= LARGEST_HEAD => break at + 4,
                None if self.buffer.len() <= LARGEST_HEAD => self.fill().await?,
                _ => {
                    let detail = format_args!("its headers are larger than {LARGEST_HEAD} bytes");
                    return Err(broken(&detail));
                }
            }
        };
        let head = self.buffer.split_to(end);
        parse(&head).map(Some)
    }

    /// The next bytes of a part; `None` at its end.
    pub(super) async fn chunk(&mut self) -> Result<Option<Bytes>, Rejection> {
        let delimiter_length = self.delimiter.needle().len();
        loop {
            match self.delimiter.find(&self.buffer) {
                Some(0) => {
                    self.buffer.advance(delimiter_length);
                    return Ok(None);
                }
                Some(at) => return Ok(Some(self.buffer.split_to(at).freeze())),
                // The last bytes may be the beginning of the delimiter.
                None if self.buffer.len() >= delimiter_length => {
                    let content_length = self.buffer.len() - (delimiter_length - 1);
                    return Ok(Some(self.buffer.split_to(content_length).freeze()));
                }
                None => self.fill().await?,
            }
        }
    }

    async fn fill(&mut self) -> Result<(), Rejection> {
        match self.frame().await? {
            Some(data) => {
                self.buffer.extend_from_slice(&data);
                Ok(())
            }
            None => Err(broken(&"it ends before its last boundary")),
        }
    }

    /// Drains the epilogue so that the connection can be reused.
    async fn finish(&mut self) -> Result<(), Rejection> {
        while self.frame().await?.is_some() {}
        Ok(())
    }

    async fn frame(&mut self) -> Result<Option<Bytes>, Rejection> {
        while let Some(frame) = self.body.frame().await {
            let frame = frame.map_err(|error| unreadable(&error))?;
            if let Ok(data) = frame.into_data() {
                return Ok(Some(data));
            }
        }
        Ok(None)
    }
}

/// Reads the rest of the boundary's line and the headers after it.
fn parse(bytes: &[u8]) -> Result<Head, Rejection> {
    let text = String::from_utf8_lossy(bytes);
    let has_invalid_utf8 = text.as_bytes() != bytes;
    let (padding, headers) = text.split_once("\r\n").unwrap_or_default();
    if !padding.trim_matches([' ', '\t']).is_empty() {
        return Err(broken(&"unexpected text follows a boundary"));
    }

    let mut head = Head::default();
    // A line that begins with a blank continues the header before it (RFC 5322 §2.2.3).
    let headers = headers.replace("\r\n ", " ").replace("\r\n\t", "\t");
    for line in headers.split("\r\n").filter(|line| !line.is_empty()) {
        let Some((name, value)) = line.split_once(':') else {
            return Err(broken(&"a header of a part has no colon"));
        };
        match &*name.trim().to_ascii_lowercase() {
            "content-disposition" => head.disposition = Disposition::parse(value),
            "content-type" => head.content_type = Some(value.trim().to_owned()),
            "content-transfer-encoding" => head.encoding = value.trim().to_owned(),
            _ => {}
        }
    }

    let file_name = head.disposition.file_name.as_deref().unwrap_or_default();
    if has_invalid_utf8 && file_name.contains(char::REPLACEMENT_CHARACTER) {
        return Err(broken(&format_args!("the file name `{file_name}` isn't UTF-8")));
    }
    Ok(head)
}

fn broken(what: &dyn std::fmt::Display) -> Rejection {
    Problem::new(400).with_detail(format_args!("the multipart body is broken: {what}")).into()
}
