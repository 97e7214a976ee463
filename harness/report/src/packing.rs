//! Packs data for a page: JSON, compressed with gzip, in base64.

use std::io::Write;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;

/// Packs data. The result needs no escaping in HTML.
pub(crate) fn packed(data: &impl Serialize) -> String {
    let json = serde_json::to_vec(data).unwrap_or_default();
    // On columns of numbers, the higher levels take several times as long and save little.
    let mut packer = GzEncoder::new(Vec::new(), Compression::new(2));
    // Serializing numbers and texts and writing to memory cannot fail. If they did, the page would report that it has
    // no data.
    let packed = packer.write_all(&json).and_then(|()| packer.finish());
    BASE64_STANDARD.encode(packed.unwrap_or_default())
}
