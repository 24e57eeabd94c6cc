//! One-time codes (RFC 6238) and recovery codes.

use std::fmt::Write as _;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::limits;
use data_encoding::BASE32_NOPAD;
use qrcodegen::{QrCode, QrCodeEcc};
use unicode_normalization::UnicodeNormalization;
use zeroize::Zeroizing;

/// The defaults of RFC 6238, which are the only values that all authenticator apps support.
const STEP_MS: u64 = 30_000;
const DIGITS: usize = 6;
const SECRET_BYTES: usize = 20;
/// Readers need a light margin of this many modules around a QR code.
const QR_MARGIN: i32 = 4;
/// The zeros of the digits that keyboards write and NFKC leaves alone: Arabic, Persian, the scripts of India, Thai, Lao,
/// Tibetan, Burmese and Khmer.
const ZEROS: [u32; 16] =
    [0x660, 0x6f0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xe50, 0xed0, 0xf20, 0x1040, 0x17e0];

/// The secret that an authenticator app and the service share.
pub struct CodeSecret(Zeroizing<[u8; SECRET_BYTES]>);

impl CodeSecret {
    pub(super) fn generate() -> Result<Self, getrandom::Error> {
        let mut secret = Zeroizing::new([0; SECRET_BYTES]);
        getrandom::fill(&mut *secret)?;
        Ok(Self(secret))
    }

    /// Reads a secret in base32. An empty text is no secret, so one that cannot be unsealed accepts no code.
    pub fn parse(text: &str) -> Option<Self> {
        let bytes = Zeroizing::new(BASE32_NOPAD.decode(text.as_bytes()).ok()?);
        Some(Self(Zeroizing::new(bytes.as_slice().try_into().ok()?)))
    }

    pub(super) fn reveal(&self) -> String {
        BASE32_NOPAD.encode(&*self.0)
    }

    /// The code that an app shows at this time, in Unix milliseconds.
    pub fn code_at(&self, time_ms: u64) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &*self.0);
        let tag = hmac::sign(&key, &(time_ms / STEP_MS).to_be_bytes());
        let tag = tag.as_ref();
        let at = usize::from(tag[tag.len() - 1] & 0x0f);
        let number = u32::from_be_bytes([tag[at] & 0x7f, tag[at + 1], tag[at + 2], tag[at + 3]]);
        format!("{:0DIGITS$}", number % 1_000_000)
    }

    /// The time step of a [`normalized`] code. The steps before and after the present one count too, because typing
    /// takes time and clocks differ.
    pub(super) fn step_of(&self, code: &str, now_ms: u64) -> Option<u64> {
        let now = now_ms / STEP_MS;
        let is_its =
            |step: &u64| verify_slices_are_equal(self.code_at(step * STEP_MS).as_bytes(), code.as_bytes()).is_ok();
        (now.saturating_sub(1)..=now + 1).rfind(is_its)
    }

    /// The address that authenticator apps read from a QR code.
    pub(super) fn uri(&self, issuer: &str, account: &str) -> String {
        // A colon separates the two names, and apps do not read a plus as a space.
        let encode = |name: &str| {
            form_urlencoded::byte_serialize(name.replace(':', " ").as_bytes()).collect::<String>().replace('+', "%20")
        };
        let issuer = encode(issuer);
        format!("otpauth://totp/{issuer}:{}?secret={}&issuer={issuer}", encode(account), self.reveal())
    }
}

/// A code as it is compared: ASCII digits, small letters, and no spaces, hyphens or invisible marks.
pub(super) fn normalized(typed: &str) -> String {
    let ascii_digit = |sign: char| {
        let digit = ZEROS.iter().find_map(|zero| char::from_digit(u32::from(sign).checked_sub(*zero)?, 10));
        digit.unwrap_or_else(|| sign.to_ascii_lowercase())
    };
    typed
        .chars()
        .take(limits::FACTOR_CODE_CHARS)
        .nfkc()
        .filter(|sign| sign.is_alphanumeric())
        .map(ascii_digit)
        .collect()
}

/// Returns true if a [`normalized`] code is a one-time code. Any other one is tried as a recovery code.
pub(super) fn is_one_time(code: &str) -> bool {
    code.len() == DIGITS && code.bytes().all(|byte| byte.is_ascii_digit())
}

pub(super) fn recovery_hash(code: &str) -> [u8; 32] {
    let mut hash = [0; 32];
    hash.copy_from_slice(digest(&SHA256, normalized(code).as_bytes()).as_ref());
    hash
}

/// The rows of a QR code with its margin. True stands for a dark module. `None` if the text is too long.
pub fn qr_rows(text: &str) -> Option<Vec<Vec<bool>>> {
    let code = QrCode::encode_text(text, QrCodeEcc::Low).ok()?;
    let side = || -QR_MARGIN..code.size() + QR_MARGIN;
    Some(side().map(|y| side().map(|x| code.get_module(x, y)).collect()).collect())
}

/// A QR code as the `data:` address of an SVG picture.
pub(super) fn qr_picture(text: &str) -> Option<String> {
    let rows = qr_rows(text)?;
    let mut path = String::new();
    for (y, row) in rows.iter().enumerate() {
        let mut x = 0;
        for run in row.chunk_by(|left, right| left == right) {
            if run[0] {
                write!(path, "M{x} {y}h{0}v1h-{0}z", run.len()).ok()?;
            }
            x += run.len();
        }
    }
    let side = rows.len();
    let svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {side} {side}' shape-rendering='crispEdges'>\
         <path fill='#fff' d='M0 0h{side}v{side}H0z'/><path d='{path}'/></svg>"
    );
    Some(format!("data:image/svg+xml;base64,{}", STANDARD.encode(svg)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mangled;

    /// `12345678901234567890`, the secret of the RFC's examples.
    const SECRET: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";

    #[test]
    fn codes_are_those_of_rfc_6238() {
        let secret = CodeSecret::parse(SECRET).unwrap();
        let appendix_b = [
            (59, "94287082"),
            (1_111_111_109, "07081804"),
            (1_111_111_111, "14050471"),
            (1_234_567_890, "89005924"),
            (2_000_000_000, "69279037"),
            (20_000_000_000, "65353130"),
        ];
        for (time_s, eight_digits) in appendix_b {
            assert_eq!(secret.code_at(time_s * 1_000), eight_digits[2..]);
        }
    }

    #[test]
    fn a_code_counts_one_step_early_and_one_late() {
        let secret = CodeSecret::parse(SECRET).unwrap();
        let steps = [0, 30_000, 89_999, 90_000].map(|now_ms| secret.step_of("287082", now_ms));
        assert_eq!(steps, [Some(1), Some(1), Some(1), None]);
        assert!(CodeSecret::parse("").is_none() && CodeSecret::parse(&SECRET[..16]).is_none());
    }

    #[test]
    fn a_code_may_be_typed_in_any_way() {
        for typed in ["287 082", " 287-082\n", "２８７\u{3000}０８２", "٢٨٧٠٨٢", "\u{200f}۲۸۷۰۸۲", "२८७०८२"]
        {
            assert_eq!(normalized(typed), "287082", "{typed}");
        }
        assert_eq!(recovery_hash("KF8M 3qpz–x7ta b2cd"), recovery_hash("kf8m-3qpz-x7ta-b2cd"));
        assert!(is_one_time("287082") && !is_one_time("28708") && !is_one_time("kf8m3q"));
    }

    #[test]
    fn names_in_the_address_stay_names() {
        let uri = CodeSecret::parse(SECRET).unwrap().uri("A&B: Shop", "al+ice@x");
        assert_eq!(uri, format!("otpauth://totp/A%26B%20%20Shop:al%2Bice%40x?secret={SECRET}&issuer=A%26B%20%20Shop"));
        let rows = qr_rows(&uri).unwrap();
        assert!(rows.iter().all(|row| row.len() == rows.len()) && !rows[3].contains(&true) && rows[4][4]);
    }

    #[test]
    fn a_mangled_code_or_secret_is_only_wrong() {
        mangled::each_text(&[SECRET, "287 082", "٢٨٧٠٨٢", "kf8m-3qpz-x7ta-b2cd"], |text| {
            assert!(CodeSecret::parse(text).is_none_or(|secret| secret.reveal() == text));
            assert!(normalized(text).chars().all(char::is_alphanumeric));
            CodeSecret::parse(text).is_some() || matches!(normalized(text).len(), 6 | 16)
        });
    }
}
