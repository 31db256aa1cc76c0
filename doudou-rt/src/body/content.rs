//! Random-access content of uploads and downloads, in memory or in a file.

use super::replace::replace;
use crate::{Body, BoxError};
use bytes::{Bytes, BytesMut};
use futures_util::{Stream, StreamExt};
use http_body::{Frame, SizeHint};
use http_body_util::{BodyDataStream, BodyExt};
use std::fmt;
use std::fs::File;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::task::{JoinHandle, spawn_blocking};

/// Size in bytes above which content is moved to a temporary file.
pub(crate) const MEMORY_LIMIT: usize = 256 * 1024;

/// Chunk size for reading files, in bytes.
const READ_SIZE: usize = 64 * 1024;

/// Number of bytes at the end of a file that are compared to detect that it was overwritten.
const TAIL_SIZE: usize = 1024;

/// An open file, with a copy of its last bytes if other code can write to it.
///
/// The modification time is no sign of an overwrite, because it also changes when a file grows.
pub(crate) struct Opened {
    file: Arc<File>,
    tail: Vec<u8>,
    tail_offset: u64,
}

impl Opened {
    /// Fails if the last bytes have changed since the file was opened.
    fn check_tail(&self) -> io::Result<()> {
        if self.tail.is_empty() {
            return Ok(());
        }
        // A file that has grown may have more bytes after the old tail.
        if read_tail(&self.file, self.tail_offset)?.starts_with(&self.tail) {
            return Ok(());
        }
        Err(io::Error::other(
            "the file was overwritten while it was read; write a new file, and rename it",
        ))
    }
}

impl fmt::Debug for Opened {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.file)
    }
}

fn read_tail(file: &File, offset: u64) -> io::Result<Vec<u8>> {
    let mut tail = vec![0; TAIL_SIZE];
    let count = read_at(file, &mut tail, offset)?;
    tail.truncate(count);
    Ok(tail)
}

/// Bytes in memory or in a file. A clone shares them.
#[derive(Clone)]
pub(crate) enum Content {
    Memory(Bytes),
    /// Read only with positional reads, so concurrent readers share no cursor.
    File {
        file: Arc<Opened>,
        size: u64,
    },
}

impl fmt::Debug for Content {
    /// Omits the bytes, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.size())
    }
}

impl Content {
    pub(crate) fn size(&self) -> u64 {
        match self {
            Self::Memory(bytes) => bytes.len() as u64,
            Self::File { size, .. } => *size,
        }
    }

    /// Reads all bytes into memory.
    pub(crate) async fn bytes(&self) -> io::Result<Bytes> {
        match self {
            Self::Memory(bytes) => Ok(bytes.clone()),
            Self::File { file, size } => {
                let reader = Reader { file: file.clone(), offset: 0, remaining: *size };
                blocking(move || reader.read_all()).await
            }
        }
    }

    /// A body of `length` bytes from `start` on; both must lie within the content.
    pub(crate) fn part(&self, start: u64, length: u64) -> Body {
        match self.stretch(start, length) {
            Stretch::Memory(bytes) => Body::from(bytes),
            Stretch::File(body) => Body::stream(body),
        }
    }

    /// Returns the whole content as an HTTP body.
    pub(crate) fn whole(&self) -> Body {
        self.part(0, self.size())
    }

    /// Returns `length` bytes from offset `start`. Unlike a `Body`, the result is `Sync` and
    /// `Clone`.
    pub(crate) fn stretch(&self, start: u64, length: u64) -> Stretch {
        match self {
            Self::Memory(bytes) => {
                // Offsets into memory fit in a `usize`.
                let start = start as usize;
                let length = length as usize;
                Stretch::Memory(bytes.slice(start..start + length))
            }
            Self::File { file, .. } => {
                let reader = Reader { file: file.clone(), offset: start, remaining: length };
                Stretch::File(FileBody { reader, read: None })
            }
        }
    }

    /// Writes all bytes to a file, replacing its content.
    pub(crate) async fn save_as(&self, path: &Path) -> io::Result<()> {
        let content = self.clone();
        let path = path.to_owned();
        blocking(move || replace(&path, |target| content.write_to(target))).await
    }

    /// Writes all bytes to `target`, blocking the thread.
    fn write_to(&self, mut target: &File) -> io::Result<()> {
        match self {
            Self::Memory(bytes) => io::Write::write_all(&mut target, bytes),
            Self::File { file, size } => {
                let mut reader = Reader { file: file.clone(), offset: 0, remaining: *size };
                let copied = io::copy(&mut reader, &mut target)?;
                if copied == *size { Ok(()) } else { Err(file_shrank()) }
            }
        }
    }
}

/// A byte range of a [`Content`]. A clone starts at the current read position.
#[derive(Clone)]
pub(crate) enum Stretch {
    Memory(Bytes),
    File(FileBody),
}

impl fmt::Debug for Stretch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Stretch").finish_non_exhaustive()
    }
}

/// Opens a regular file and returns it with its metadata.
pub(crate) async fn open(path: &Path) -> io::Result<(Content, std::fs::Metadata)> {
    let path = path.to_owned();
    blocking(move || {
        let file = File::open(path)?;
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "the path isn't a regular file",
            ));
        }
        let tail_offset = metadata.len().saturating_sub(TAIL_SIZE as u64);
        let file = Opened { tail: read_tail(&file, tail_offset)?, tail_offset, file: file.into() };
        Ok((Content::File { file: Arc::new(file), size: metadata.len() }, metadata))
    })
    .await
}

/// Collects bytes, spilling to a temporary file above [`MEMORY_LIMIT`].
#[derive(Debug, Default)]
pub(crate) struct Spool {
    buffer: BytesMut,
    /// An anonymous file, which the system deletes when it is closed, even after a crash.
    file: Option<Arc<File>>,
    written: u64,
}

impl Spool {
    pub(crate) fn size(&self) -> u64 {
        self.written + self.buffer.len() as u64
    }

    pub(crate) async fn push(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.buffer.len() + bytes.len() > MEMORY_LIMIT {
            self.flush().await?;
        }
        self.buffer.extend_from_slice(bytes);
        Ok(())
    }

    pub(crate) async fn finish(mut self) -> io::Result<Content> {
        if self.file.is_some() {
            self.flush().await?;
        }
        Ok(match self.file {
            Some(file) => {
                let file = Arc::new(Opened { file, tail: Vec::new(), tail_offset: 0 });
                Content::File { file, size: self.written }
            }
            None => Content::Memory(self.buffer.freeze()),
        })
    }

    /// Appends the buffer to the temporary file, and creates that file if there is none yet.
    async fn flush(&mut self) -> io::Result<()> {
        let buffer = std::mem::take(&mut self.buffer);
        let file = self.file.take();
        let written = buffer.len() as u64;
        let (mut buffer, file) = blocking(move || {
            let file = match file {
                Some(file) => file,
                None => Arc::new(tempfile::tempfile()?),
            };
            io::Write::write_all(&mut &*file, &buffer)?;
            Ok((buffer, file))
        })
        .await
        .map_err(|error| no_temporary_file(&error))?;
        buffer.clear();
        self.buffer = buffer;
        self.file = Some(file);
        self.written += written;
        Ok(())
    }
}

/// Adds the directory and the remedy to an error of creating or writing a temporary file.
fn no_temporary_file(error: &io::Error) -> io::Error {
    let variable = if cfg!(windows) { "TMP" } else { "TMPDIR" };
    let message = format!(
        "an upload of more than {} KiB needs a temporary file, which couldn't be written in `{}`: \
         {error}; set {variable} to a writable directory with enough space",
        MEMORY_LIMIT / 1024,
        tempfile::env::temp_dir().display(),
    );
    io::Error::new(error.kind(), message)
}

/// Reads a byte range of a file.
#[derive(Debug, Clone)]
struct Reader {
    file: Arc<Opened>,
    offset: u64,
    remaining: u64,
}

impl Reader {
    fn read_all(mut self) -> io::Result<Bytes> {
        let size = usize::try_from(self.remaining).map_err(io::Error::other)?;
        let mut bytes = vec![0; size];
        io::Read::read_exact(&mut self, &mut bytes)?;
        Ok(bytes.into())
    }

    /// Reads the next chunk. Fails if the file ends before the range does.
    fn next(mut self) -> io::Result<(Bytes, Self)> {
        let mut bytes =
            vec![0; READ_SIZE.min(usize::try_from(self.remaining).unwrap_or(READ_SIZE))];
        let count = io::Read::read(&mut self, &mut bytes)?;
        if count == 0 {
            return Err(file_shrank());
        }
        bytes.truncate(count);
        Ok((bytes.into(), self))
    }
}

impl io::Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let room = buffer.len().min(usize::try_from(self.remaining).unwrap_or(usize::MAX));
        let count = loop {
            match read_at(&self.file.file, &mut buffer[..room], self.offset) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                result => break result?,
            }
        };
        self.offset += count as u64;
        self.remaining -= count as u64;
        if count > 0 && self.remaining == 0 {
            self.file.check_tail()?;
        }
        Ok(count)
    }
}

#[cfg(unix)]
fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    std::os::unix::fs::FileExt::read_at(file, buffer, offset)
}

#[cfg(windows)]
fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    std::os::windows::fs::FileExt::seek_read(file, buffer, offset)
}

fn file_shrank() -> io::Error {
    io::Error::new(io::ErrorKind::UnexpectedEof, "the file has become shorter")
}

/// A byte range of a file as a body. Dropping it discards the result of a pending read.
#[derive(Debug)]
pub(crate) struct FileBody {
    reader: Reader,
    read: Option<JoinHandle<io::Result<(Bytes, Reader)>>>,
}

impl Clone for FileBody {
    fn clone(&self) -> Self {
        // A pending read hasn't advanced `reader` yet, so the clone repeats it.
        Self { reader: self.reader.clone(), read: None }
    }
}

impl FileBody {
    /// Returns the number of unread bytes.
    pub(crate) fn remaining(&self) -> u64 {
        self.reader.remaining
    }
}

impl http_body::Body for FileBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.remaining() == 0 {
            return Poll::Ready(None);
        }
        let Self { reader, read } = &mut *self;
        let task = read.get_or_insert_with(|| {
            let reader = reader.clone();
            spawn_blocking(move || reader.next())
        });
        let result = ready!(Pin::new(task).poll(context));
        self.read = None;
        let (bytes, reader) = result.map_err(io::Error::other).flatten()?;
        self.reader = reader;
        Poll::Ready(Some(Ok(Frame::data(bytes))))
    }

    fn is_end_stream(&self) -> bool {
        self.remaining() == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.remaining())
    }
}

/// Converts a body to a stream of chunks with I/O errors.
pub(crate) fn pieces(body: Body) -> impl Stream<Item = io::Result<Bytes>> + Send + Unpin + 'static {
    BodyDataStream::new(body).map(|piece| piece.map_err(io_error))
}

/// Reads a whole body into memory.
pub(crate) async fn collect(body: Body) -> io::Result<Bytes> {
    Ok(body.collect().await.map_err(io_error)?.to_bytes())
}

/// Returns an I/O error as it is, and wraps any other error.
fn io_error(error: BoxError) -> io::Error {
    error.downcast().map_or_else(io::Error::other, |error| *error)
}

/// Runs blocking work on tokio's blocking pool. It completes even if the future is dropped.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body::Body as _;

    async fn spooled(size: usize) -> (Vec<u8>, Content) {
        let bytes: Vec<u8> = (0..size).map(|index| (index % 251) as u8).collect();
        let mut spool = Spool::default();
        for chunk in bytes.chunks(10_007) {
            spool.push(chunk).await.unwrap();
        }
        assert_eq!(spool.size(), size as u64);
        (bytes, spool.finish().await.unwrap())
    }

    #[tokio::test]
    async fn content_over_the_memory_limit_is_spooled_to_a_file() {
        for (size, in_memory) in [
            (0, true),
            (1, true),
            (MEMORY_LIMIT, true),
            (MEMORY_LIMIT + 1, false),
            (900_000, false),
        ] {
            let (bytes, content) = spooled(size).await;
            assert_eq!(matches!(content, Content::Memory(_)), in_memory, "{size}");
            assert_eq!(content.size(), size as u64);
            assert_eq!(content.bytes().await.unwrap(), bytes);
            let body = content.whole();
            assert_eq!(body.size_hint().exact(), Some(size as u64));
            assert_eq!(body.collect().await.unwrap().to_bytes(), bytes);
        }
    }

    #[tokio::test]
    async fn readers_of_one_file_do_not_get_in_each_others_way() {
        let (bytes, content) = spooled(700_000).await;
        let mut one = content.part(1, 300_000);
        let mut two = content.part(200_000, 500_000);
        let mut first = Vec::new();
        let mut second = Vec::new();
        while !(one.is_end_stream() && two.is_end_stream()) {
            for (body, read) in [(&mut one, &mut first), (&mut two, &mut second)] {
                if let Some(frame) = body.frame().await {
                    read.extend_from_slice(&frame.unwrap().into_data().unwrap());
                }
            }
        }
        assert_eq!(first, bytes[1..300_001]);
        assert_eq!(second, bytes[200_000..]);
    }

    #[tokio::test]
    async fn content_is_saved_in_place_of_what_was_there() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("saved");
        for size in [500_000, 10] {
            let (bytes, content) = spooled(size).await;
            content.save_as(&path).await.unwrap();
            assert_eq!(std::fs::read(&path).unwrap(), bytes);
        }
        let (_, content) = spooled(10).await;
        assert!(content.save_as(&directory.path().join("no/such/directory")).await.is_err());
    }

    #[tokio::test]
    async fn a_file_that_becomes_shorter_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        std::fs::write(&path, vec![7; 100]).unwrap();
        let (content, _) = open(&path).await.unwrap();
        std::fs::write(&path, vec![7; 50]).unwrap();
        assert_eq!(content.bytes().await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
        let error = content.whole().collect().await.unwrap_err();
        assert_eq!(error.to_string(), "the file has become shorter");
        assert!(content.save_as(&directory.path().join("copy")).await.is_err());
        assert!(open(directory.path()).await.is_err());
    }
}
