//! Holds a request message as it was received, possibly gzip-compressed or in JSON, and converts it
//! to binary protobuf on demand.

use std::io::Read;
use std::sync::LazyLock;

use bytes::Bytes;
use connectrpc::{CompressionProvider, CompressionRegistry, ConnectError, ErrorCode, GzipProvider};
use prost_reflect::MessageDescriptor;

use super::proto_json;
use super::wire::{decode_key, skip_field};
use crate::Problem;
use crate::body::BodyError;

static GZIP: LazyLock<GzipProvider> = LazyLock::new(GzipProvider::default);

/// A gzip provider that makes connectrpc accept compressed requests without decompressing them.
/// That is done later, after authentication.
struct DeferredGzip;

impl CompressionProvider for DeferredGzip {
    fn name(&self) -> &'static str {
        GZIP.name()
    }

    fn compress(&self, data: &[u8]) -> Result<Bytes, ConnectError> {
        GZIP.compress(data)
    }

    fn decompressor<'a>(&self, data: &'a [u8]) -> Result<Box<dyn Read + 'a>, ConnectError> {
        Ok(Box::new(data))
    }
}

/// Returns the compression registry for calls of service methods, which accepts gzip but leaves
/// messages compressed.
pub(super) fn deferred_gzip() -> CompressionRegistry {
    CompressionRegistry::new().register(DeferredGzip)
}

/// A request message as it was received, before decompression and before conversion from JSON.
#[derive(Debug)]
pub(crate) struct Packed {
    pub(crate) bytes: Bytes,
    pub(crate) is_compressed: bool,
    /// The message's descriptor if the bytes are in protobuf's JSON mapping, or `None` if they are
    /// binary.
    pub(crate) json: Option<MessageDescriptor>,
}

impl Packed {
    pub(crate) fn plain(bytes: Bytes) -> Self {
        Self { bytes, is_compressed: false, json: None }
    }

    /// Decompresses the message and converts it from JSON, as needed, and returns binary protobuf.
    /// Fails with 413 if the decompressed message exceeds `limit` bytes.
    pub(crate) fn unpack(&self, limit: u64) -> Result<Bytes, Problem> {
        let too_large = || Problem::from(&BodyError::TooLarge { limit });
        let mut bytes = self.bytes.clone();
        // The Connect protocol allows an empty body with any `Content-Encoding`, so don't
        // decompress an empty one.
        if self.is_compressed && !bytes.is_empty() {
            let inflated =
                GZIP.decompress_with_limit(&bytes, limit.try_into().unwrap_or(usize::MAX));
            bytes = inflated.map_err(|error| match error.code {
                ErrorCode::ResourceExhausted => too_large(),
                _ => Problem::new(400).with_detail(error.message.unwrap_or_default()),
            })?;
        }
        if bytes.len() as u64 > limit {
            return Err(too_large());
        }
        let Some(message) = &self.json else { return Ok(bytes) };
        let mut binary = Vec::new();
        match proto_json::to_binary(message, &|_| true, &bytes, &mut binary) {
            Ok(()) => Ok(binary.into()),
            Err(error) => Err(Problem::new(400).with_detail(error)),
        }
    }

    /// Returns the start of the message as binary protobuf, decompressing at most `limit` bytes and
    /// dropping an incomplete last field.
    ///
    /// From a JSON message, only the fields whose numbers satisfy `is_wanted` are converted.
    pub(crate) fn start(&self, limit: u64, is_wanted: &dyn Fn(u32) -> bool) -> Vec<u8> {
        let mut inflated = Vec::new();
        // Errors are ignored here. They are reported later, when `unpack` decodes the whole
        // message.
        if self.is_compressed
            && let Ok(reader) = GZIP.decompressor(&self.bytes)
        {
            let _ = reader.take(limit).read_to_end(&mut inflated);
        }
        let uncompressed: &[u8] = if self.is_compressed { &inflated } else { &self.bytes };

        let mut start = Vec::new();
        match &self.json {
            Some(message) => {
                let _ = proto_json::to_binary(message, is_wanted, uncompressed, &mut start);
            }
            None => start.extend_from_slice(uncompressed),
        }
        start.truncate(length_of_complete_fields(&start));
        start
    }
}

/// Returns the number of bytes of a binary message before its first incomplete or invalid field.
fn length_of_complete_fields(message: &[u8]) -> usize {
    let mut rest = message;
    let mut length = 0;
    while let Ok((number, wire_type)) = decode_key(&mut rest)
        && skip_field(wire_type, number, &mut rest).is_ok()
    {
        length = message.len() - rest.len();
    }
    length
}
