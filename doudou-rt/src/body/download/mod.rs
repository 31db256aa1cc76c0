//! Files that a service sends.

#[cfg(any(feature = "client", test))]
mod received;
mod save;

use super::content::{self, Content};
use super::disposition;
use crate::{Body, BoxError};
use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use http_body::Frame;
use http_body_util::StreamBody;
use std::io;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// A file that a service sends, from memory, from disk or from a stream.
///
/// A browser saves a download that has a file name, unless it is [`inline`](Self::inline), and
/// displays any other. The default content type is `application/octet-stream`.
///
/// Bytes and files support range requests, so interrupted downloads can resume. With an entity tag,
/// a client that has the current version gets a 304.
///
/// A client receives a `Download` as soon as the response head arrives. The content is streamed on
/// demand; dropping the download cancels the transfer.
///
/// doudou writes no multipart responses. Send several files as a zip archive, or as base64 in JSON.
/// No setting throttles a download's bandwidth.
///
/// If other code overwrites a file in place while `Download::file` or `Upload::open` sends it, the
/// transfer fails. The check compares only the file's last 1 KiB, so a file may grow while it is
/// sent.
///
/// ```
/// use doudou_rt::Download;
///
/// # async fn show() -> std::io::Result<()> {
/// let report = Download::new("a,b\n1,2\n").with_file_name("report.csv").with_content_type("text/csv");
/// assert_eq!(report.file_name(), Some("report.csv"));
/// assert_eq!(report.content_type(), "text/csv");
/// assert_eq!(report.size(), Some(8));
/// assert_eq!(report.bytes().await?, "a,b\n1,2\n");
/// # Ok(())
/// # }
/// # tokio::runtime::Runtime::new().unwrap().block_on(show()).unwrap();
/// ```
#[derive(Debug)]
pub struct Download {
    source: DownloadBody,
    file_name: Option<String>,
    is_inline: bool,
    content_type: Option<String>,
    etag: Option<String>,
    modified: Option<SystemTime>,
}

#[derive(Debug)]
pub(crate) enum DownloadBody {
    /// Content with random access.
    Content(Content),
    /// A stream and its size in bytes, if known.
    Stream(Body, Option<u64>),
}

impl Download {
    /// Creates a download from bytes in memory.
    pub fn new(bytes: impl Into<Bytes>) -> Self {
        Self::of(DownloadBody::Content(Content::Memory(bytes.into())))
    }

    /// A download of a file, which is read while it is sent.
    ///
    /// The entity tag is derived from the size and the modification time, which is also sent as
    /// `last-modified`. No file name is set.
    ///
    /// The file is opened at once. So on Linux, it can be removed before the download is returned,
    /// and the response still has all of its content.
    ///
    /// # Errors
    ///
    /// When the file can't be opened or isn't a regular file.
    pub async fn file(path: impl AsRef<Path>) -> io::Result<Self> {
        let (content, metadata) = content::open(path.as_ref()).await?;
        let mut download = Self::of(DownloadBody::Content(content));
        // Some platforms have no modification time.
        if let Ok(modified) = metadata.modified() {
            let since = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
            download.etag = Some(format!("\"{:x}-{:x}\"", since.as_nanos(), metadata.len()));
            download.modified = Some(modified);
        }
        Ok(download)
    }

    /// A download of a stream. If `size` is given, the stream must yield exactly that many bytes.
    ///
    /// A stream error is logged, and aborts the response, whose status has already been sent.
    ///
    /// The stream needs a standard error such as [`io::Error`]; convert an [`Error`](crate::Error)
    /// with `to_string()`. Wrap an `AsyncRead` in tokio-util's `ReaderStream`. To relay a download
    /// from another server, pass reqwest's `bytes_stream()`, which needs its feature `stream`.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> std::io::Result<()> {
    /// let lines = (1..=2).map(|number| std::io::Result::Ok(format!("{number}\n")));
    /// let download = doudou_rt::Download::stream(futures_util::stream::iter(lines), None);
    /// assert_eq!(download.bytes().await?, "1\n2\n");
    /// # Ok(()) }
    /// ```
    pub fn stream<S, B, E>(stream: S, size: Option<u64>) -> Self
    where
        S: Stream<Item = Result<B, E>> + Send + 'static,
        B: Into<Bytes>,
        E: Into<BoxError>,
    {
        let frames = stream.map(|chunk| match chunk {
            Ok(bytes) => Ok(Frame::data(bytes.into())),
            Err(error) => Err(error.into()),
        });
        Self::of(DownloadBody::Stream(Body::stream(StreamBody::new(frames)), size))
    }

    fn of(source: DownloadBody) -> Self {
        Self {
            source,
            file_name: None,
            is_inline: false,
            content_type: None,
            etag: None,
            modified: None,
        }
    }

    /// Sets the file name that `Content-Disposition` suggests. A non-ASCII name is encoded.
    #[must_use]
    pub fn with_file_name(mut self, file_name: impl Into<String>) -> Self {
        self.file_name = Some(file_name.into());
        self
    }

    /// Makes browsers display the download even if it has a file name.
    #[must_use]
    pub fn inline(mut self) -> Self {
        self.is_inline = true;
        self
    }

    /// Sets the content type, such as `image/png`.
    #[must_use]
    pub fn with_content_type(mut self, content_type: impl Into<String>) -> Self {
        self.content_type = Some(content_type.into());
        self
    }

    /// Sets the content type unless the download has one. For generated code.
    #[doc(hidden)]
    #[must_use]
    pub fn or_content_type(mut self, content_type: &str) -> Self {
        self.content_type.get_or_insert_with(|| content_type.to_owned());
        self
    }

    /// Sets the entity tag for conditional requests.
    ///
    /// `v1` is sent as `"v1"`; a quoted tag such as `W/"v1"` is sent unchanged. A tag with spaces
    /// or inner quotes causes a 500.
    #[must_use]
    pub fn with_etag(mut self, etag: impl Into<String>) -> Self {
        let etag = etag.into();
        self.etag = Some(if etag.ends_with('"') { etag } else { format!("\"{etag}\"") });
        self
    }

    /// The suggested file name. A received name is sanitized like [that of an
    /// upload](crate::Upload::file_name).
    pub fn file_name(&self) -> Option<&str> {
        self.file_name.as_deref()
    }

    /// The content type.
    pub fn content_type(&self) -> &str {
        self.content_type.as_deref().unwrap_or("application/octet-stream")
    }

    /// The entity tag, with its quotes.
    pub fn etag(&self) -> Option<&str> {
        self.etag.as_deref()
    }

    /// The modification time, if known.
    pub fn modified(&self) -> Option<SystemTime> {
        self.modified
    }

    /// The size in bytes, if known in advance.
    pub fn size(&self) -> Option<u64> {
        match &self.source {
            DownloadBody::Content(content) => Some(content.size()),
            DownloadBody::Stream(_, size) => *size,
        }
    }

    /// Reads all bytes into memory. Dropping the future cancels the transfer.
    ///
    /// # Errors
    ///
    /// Fails if the file, the stream or the connection fails.
    pub async fn bytes(self) -> io::Result<Bytes> {
        match self.source {
            DownloadBody::Content(content) => content.bytes().await,
            DownloadBody::Stream(body, _) => content::collect(body).await,
        }
    }

    /// Streams the content in chunks. The stream ends at the first error.
    pub fn chunks(self) -> impl Stream<Item = io::Result<Bytes>> + Send + Unpin + 'static {
        content::pieces(match self.source {
            DownloadBody::Content(content) => content.whole(),
            DownloadBody::Stream(body, _) => body,
        })
    }

    pub(crate) fn into_source(self) -> DownloadBody {
        self.source
    }

    /// Returns the value of `content-disposition`, if the header is needed.
    pub(crate) fn disposition(&self) -> Option<String> {
        match (&self.file_name, self.is_inline) {
            (None, false) => None,
            (name, true) => Some(disposition::of_answer("inline", name.as_deref())),
            (name, false) => Some(disposition::of_answer("attachment", name.as_deref())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_has_a_tag_that_changes_with_it() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        std::fs::write(&path, "hello").unwrap();
        let one = Download::file(&path).await.unwrap();
        let again = Download::file(&path).await.unwrap();
        assert_eq!(one.etag(), again.etag());
        assert!(one.etag().is_some_and(|etag| etag.starts_with('"') && etag.ends_with("-5\"")));
        assert_eq!((one.size(), one.file_name()), (Some(5), None));
        std::fs::write(&path, "hello!").unwrap();
        let other = Download::file(&path).await.unwrap();
        assert_ne!(one.etag(), other.etag());
        assert_eq!(other.bytes().await.unwrap(), "hello!");
        assert!(Download::file(directory.path()).await.is_err());
    }

    #[tokio::test]
    async fn a_stream_arrives_in_its_pieces_up_to_its_error() {
        let pieces = [Ok("ab"), Ok("cd"), Err("the source is dry")];
        let download = Download::stream(futures_util::stream::iter(pieces), None);
        assert_eq!(download.size(), None);
        let mut chunks = download.chunks();
        assert_eq!(chunks.next().await.unwrap().unwrap(), "ab");
        assert_eq!(chunks.next().await.unwrap().unwrap(), "cd");
        assert_eq!(chunks.next().await.unwrap().unwrap_err().to_string(), "the source is dry");
    }

    #[test]
    fn a_file_name_makes_an_attachment_unless_it_is_inline() {
        let download = || Download::new("");
        let named = || download().with_file_name("a.txt");
        assert_eq!(download().disposition(), None);
        assert_eq!(download().inline().disposition().unwrap(), "inline");
        assert_eq!(named().disposition().unwrap(), "attachment; filename=\"a.txt\"");
        assert_eq!(named().inline().disposition().unwrap(), "inline; filename=\"a.txt\"");
        assert_eq!(download().with_etag("v1").etag(), Some("\"v1\""));
        assert_eq!(download().with_etag("W/\"v1\"").etag(), Some("W/\"v1\""));
    }
}
