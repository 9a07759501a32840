//! Reads the first fields of a protobuf message without copying them, and writes single fields.

/// The messages that Firstlight needs have no field with a higher number.
const FIELDS: usize = 14;

#[derive(Default)]
pub struct Message<'a> {
    numbers: [u64; FIELDS],
    bytes: [&'a [u8]; FIELDS],
}

impl<'a> Message<'a> {
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        Self::parse_start(bytes, usize::MAX)
    }

    /// Ignores everything after this many fields.
    pub fn parse_start(mut rest: &'a [u8], count: usize) -> Option<Self> {
        let mut message = Self::default();
        for _ in 0..count {
            if rest.is_empty() {
                break;
            }
            let (field, number, bytes) = next_field(&mut rest)?;
            if field < FIELDS {
                *message.numbers.get_mut(field)? = number;
                *message.bytes.get_mut(field)? = bytes;
            }
        }
        Some(message)
    }

    /// A missing field is 0.
    pub fn number(&self, field: usize) -> u64 {
        self.numbers.get(field).copied().unwrap_or_default()
    }

    /// A missing field is empty.
    pub fn bytes(&self, field: usize) -> &'a [u8] {
        self.bytes.get(field).copied().unwrap_or_default()
    }
}

/// Returns the number and the bytes of each field.
pub fn fields(mut rest: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    std::iter::from_fn(move || next_field(&mut rest)).map(|(field, _, bytes)| (field, bytes))
}

/// Returns each value of the fields with these numbers.
pub fn repeated<'a>(message: &'a [u8], wanted: &[usize]) -> impl Iterator<Item = &'a [u8]> {
    fields(message)
        .filter(|(field, _)| wanted.contains(field))
        .map(|(_, bytes)| bytes)
}

fn next_field<'a>(rest: &mut &'a [u8]) -> Option<(usize, u64, &'a [u8])> {
    let tag = varint(rest).filter(|tag| tag >> 3 != 0)?;
    let number = varint(rest)?;
    let bytes = match tag & 7 {
        0 => &[],
        2 => rest.split_off(..usize::try_from(number).ok()?)?,
        _ => return None,
    };
    Some(((tag >> 3) as usize, number, bytes))
}

fn varint(rest: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = *rest.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

pub fn number_field(field: u8, number: u64) -> Vec<u8> {
    tagged(field << 3, number)
}

pub fn bytes_field(field: u8, bytes: &[u8]) -> Vec<u8> {
    [&tagged(field << 3 | 2, bytes.len() as u64), bytes].concat()
}

fn tagged(tag: u8, mut number: u64) -> Vec<u8> {
    let mut bytes = vec![tag];
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}
