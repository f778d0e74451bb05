//! Serialisation for what is encoded with every request.

use postcard::ser_flavors::Size;
use serde::Serialize;

/// As `postcard::to_stdvec`, in one allocation of the exact size. That saves the copies of a growing vector, and `Bytes` takes the
/// result over without another allocation.
pub fn encode(value: &impl Serialize) -> postcard::Result<Vec<u8>> {
    let mut encoded = vec![0; postcard::serialize_with_flavor(value, Size::default())?];
    postcard::to_slice(value, &mut encoded)?;
    Ok(encoded)
}
