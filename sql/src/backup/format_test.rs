use super::*;

fn cipher(key: u8) -> Cipher {
    Cipher { salt: [7; SALT_BYTES], key: ClusterKey::new([key; 32]) }
}

fn read(file: &[u8], kind: Kind, cipher: Option<&Cipher>) -> std::result::Result<Bytes, &'static str> {
    let envelope = Envelope::check("file", &Bytes::copy_from_slice(file), kind);
    envelope.and_then(|envelope| envelope.open(cipher)).map_err(|error| error.state().0)
}

/// As somebody would who knows the format.
fn forged(file: &[u8], at: usize, byte: u8) -> Vec<u8> {
    let mut body = file[..file.len() - size_of::<Checksum>()].to_vec();
    body[at] = byte;
    [&body[..], &checksum_of(&body)].concat()
}

#[test]
fn every_flipped_bit_and_every_cut_is_found() {
    for cipher in [None, Some(&cipher(1))] {
        let (file, _) = pack(Kind::Data, b"content", cipher, [3; NONCE_BYTES]);
        assert_eq!(read(&file, Kind::Data, cipher).unwrap(), &b"content"[..]);
        assert_eq!(read(&file, Kind::Manifest, cipher), Err("XX001"));
        for bit in 0..file.len() * 8 {
            let mut changed = file.to_vec();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(read(&changed, Kind::Data, cipher), Err("XX001"), "bit {bit}");
            assert_eq!(read(&file[..bit / 8], Kind::Data, cipher), Err("XX001"), "cut at {}", bit / 8);
        }
    }
}

#[test]
fn only_its_key_opens_an_encrypted_file() {
    let (file, _) = pack(Kind::Checkpoint, b"content", Some(&cipher(1)), [3; NONCE_BYTES]);
    assert!(!file.windows(7).any(|part| part == b"content"));
    assert_eq!(read(&file, Kind::Checkpoint, Some(&cipher(2))), Err("22023"));
    // A checkpoint cannot be made to pass for a manifest, nor a plain file for an encrypted one.
    assert_eq!(read(&forged(&file, 10, Kind::Manifest as u8), Kind::Manifest, Some(&cipher(1))), Err("22023"));
    let (plain, _) = pack(Kind::Checkpoint, b"content", None, [3; NONCE_BYTES]);
    assert_eq!(read(&plain, Kind::Checkpoint, Some(&cipher(1))), Err("XX001"));
}

#[test]
fn another_version_is_refused() {
    let (file, _) = pack(Kind::Data, b"content", None, [3; NONCE_BYTES]);
    assert_eq!(read(&forged(&file, 9, 2), Kind::Data, None), Err("0A000"));
}

/// Whoever has to change these bytes has to raise the version.
#[test]
fn version_one_is_as_it_was() {
    let put = Change { key: "k".into(), ts: Timestamp(300), value: Some("v".into()) };
    let deletion = Change { value: None, ..put.clone() };
    let mut content = Vec::new();
    [&put, &deletion].into_iter().for_each(|change| put_change(&mut content, change).unwrap());
    let (file, _) = pack(Kind::Data, &content, None, [0; NONCE_BYTES]);
    let expected = [&b"LOCUSBAK\0\x01\x03\0"[..], &[0; 16], b"\x01k\xac\x02\x01\x01v", b"\x01k\xac\x02\0"].concat();
    assert_eq!(file[..file.len() - 32], expected);
    let mut content = Bytes::from(content);
    assert_eq!([(); 3].map(|()| take_change(&mut content)), [Some(put), Some(deletion), None]);
}
