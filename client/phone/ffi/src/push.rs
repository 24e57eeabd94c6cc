//! Decrypts notifications (RFC 8291), which are one record in the format of RFC 8188.

use aes_gcm::Aes128Gcm;
use aes_gcm::aead::{Aead, KeyInit};
use hkdf::Hkdf;
use p256::ecdh::diffie_hellman;
use p256::elliptic_curve::sec1::ToSec1Point;
use p256::{PublicKey, SecretKey};
use sha2::Sha256;

/// It follows the content of the last record, and only zeros follow it.
const LAST_RECORD: u8 = 2;

pub(crate) struct PushSecrets {
    pub(crate) private_key: SecretKey,
    pub(crate) auth: [u8; 16],
}

impl PushSecrets {
    pub(crate) fn generate() -> Self {
        // One number in four billion is too large for a key.
        loop {
            let mut bytes = [0; 48];
            getrandom::fill(&mut bytes).expect("the system has random numbers");
            if let Some(secrets) = Self::from_bytes(&bytes[..32], &bytes[32..]) {
                return secrets;
            }
        }
    }

    pub(crate) fn from_bytes(private_key: &[u8], auth: &[u8]) -> Option<Self> {
        Some(Self { private_key: SecretKey::from_slice(private_key).ok()?, auth: auth.try_into().ok()? })
    }

    /// An uncompressed point: 65 bytes.
    pub(crate) fn public_key(&self) -> Vec<u8> {
        self.private_key.public_key().to_sec1_point(false).as_bytes().to_vec()
    }

    pub(crate) fn decrypt(&self, message: &[u8]) -> Option<Vec<u8>> {
        let (salt, rest) = message.split_at_checked(16)?;
        let (_record_size, rest) = rest.split_at_checked(4)?;
        let (sender_length, rest) = rest.split_first()?;
        let (sender, record) = rest.split_at_checked(usize::from(*sender_length))?;

        let sender_key = PublicKey::from_sec1_bytes(sender).ok()?;
        let shared = diffie_hellman(self.private_key.to_nonzero_scalar(), sender_key.as_affine());
        let info = [b"WebPush: info\0", &self.public_key()[..], sender].concat();
        let secret: [u8; 32] = derive(&self.auth, shared.raw_secret_bytes(), &info);
        let key: [u8; 16] = derive(salt, &secret, b"Content-Encoding: aes128gcm\0");
        let nonce: [u8; 12] = derive(salt, &secret, b"Content-Encoding: nonce\0");

        let padded = Aes128Gcm::new(&key.into()).decrypt(&nonce.into(), record).ok()?;
        let end = padded.iter().rposition(|byte| *byte != 0)?;
        (padded[end] == LAST_RECORD).then(|| padded[..end].to_vec())
    }
}

fn derive<const BYTES: usize>(salt: &[u8], secret: &[u8], info: &[u8]) -> [u8; BYTES] {
    let mut derived = [0; BYTES];
    Hkdf::<Sha256>::new(Some(salt), secret).expand(info, &mut derived).expect("HKDF gives up to 8,160 bytes");
    derived
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;

    use super::*;

    /// RFC 8291, section 5.
    fn example() -> (PushSecrets, Vec<u8>) {
        let read = |text: &str| URL_SAFE_NO_PAD.decode(text).unwrap();
        let private_key = read("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94");
        let message = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN";
        (PushSecrets::from_bytes(&private_key, &read("BTBZMqHH6r4Tts7J_aSIgg")).unwrap(), read(message))
    }

    #[test]
    fn the_standards_own_example_decrypts() {
        let (secrets, message) = example();
        assert_eq!(secrets.decrypt(&message).unwrap(), b"When I grow up, I want to be a watermelon");
    }

    #[test]
    fn other_keys_and_damaged_messages_do_not_decrypt() {
        let (secrets, message) = example();
        assert_eq!(PushSecrets::generate().decrypt(&message), None);
        for at in [0, 15, 20, 21, 85, 86, message.len() - 1] {
            let mut changed = message.clone();
            changed[at] ^= 0x80;
            assert_eq!(secrets.decrypt(&changed), None, "byte {at}");
            assert_eq!(secrets.decrypt(&message[..at]), None, "cut to {at}");
        }
    }

    #[test]
    fn a_mangled_message_does_not_decrypt_to_anything_else() {
        let (secrets, message) = example();
        let plain = secrets.decrypt(&message).unwrap();
        crate::mangled::sample(64, &[message], |input| {
            let Some(found) = secrets.decrypt(input) else { return false };
            assert!(found == plain);
            true
        });
    }
}
