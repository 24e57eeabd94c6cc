//! Verifies password hashes that were imported from another service, in the formats of the usual libraries.

use argon2::password_hash::phc::PasswordHash;
use argon2::{Argon2, PasswordVerifier};
use scrypt::Scrypt;

/// Limits of the cost, since every login computes the hash.
const MEMORY_KIB: u32 = 128 * 1024;
const PASSES: u32 = 16;
const LANES: u32 = 16;
const BCRYPT_COST: u32 = 14;

/// A hash in a supported format.
enum ForeignHash {
    Argon2(PasswordHash),
    Scrypt(PasswordHash),
    Bcrypt,
}

fn read(hash: &str) -> Option<ForeignHash> {
    if ["$2a$", "$2b$", "$2x$", "$2y$"].iter().any(|prefix| hash.starts_with(prefix)) {
        let cost = hash.parse::<bcrypt::HashParts>().ok()?.get_cost();
        return (cost <= BCRYPT_COST).then_some(ForeignHash::Bcrypt);
    }
    let hash = PasswordHash::new(hash).ok().filter(|hash| hash.salt.is_some() && hash.hash.is_some())?;
    let param = |name| hash.params.get_decimal(name);
    match hash.algorithm.as_str() {
        "argon2id" | "argon2i" | "argon2d" => {
            let fits = param("m")? <= MEMORY_KIB && param("t")? <= PASSES && param("p")? <= LANES;
            fits.then_some(ForeignHash::Argon2(hash))
        }
        "scrypt" => {
            // Memory: 2^ln blocks of r times 128 bytes.
            let blocks = 1u32.checked_shl(param("ln")?)?;
            let memory_kib = blocks.checked_mul(param("r")?)? / 8;
            (memory_kib <= MEMORY_KIB && param("p")? <= LANES).then_some(ForeignHash::Scrypt(hash))
        }
        _ => None,
    }
}

/// Explains why no login could be verified with this hash.
pub fn check(hash: &str) -> Result<(), &'static str> {
    read(hash).map(drop).ok_or(
        "expected one of: argon2 (`$argon2id$v=19$m=…`), scrypt (`$scrypt$ln=…`), each with up to 128 MiB of memory, or bcrypt (`$2b$12$…`) \
         with a cost of up to 14",
    )
}

/// A hash that cannot be parsed matches no password.
pub(crate) fn verify(password: &[u8], hash: &str) -> bool {
    match read(hash) {
        Some(ForeignHash::Argon2(hash)) => Argon2::default().verify_password(password, &hash).is_ok(),
        Some(ForeignHash::Scrypt(hash)) => Scrypt::new().verify_password(password, &hash).is_ok(),
        Some(ForeignHash::Bcrypt) => bcrypt::verify(password, hash).unwrap_or(false),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hashes of "correct horse", by Python's bcrypt and argon2-cffi, and Node's crypto.
    const HASHES: [&str; 3] = [
        "$2b$04$ZVTj4PSADtQ1dW4HUzjxG.4Elxe7EngifEdcEI0ObqKzdAptOpK2K",
        "$argon2id$v=19$m=1024,t=1,p=4$e+BFU/1JSY3SD8ao7ApkbQ$zfwnbS0cF6zh8VfWjVRc60zeOMdUZWmAsBxWtGw5exU",
        "$scrypt$ln=14,r=8,p=1$c2FsdHNhbHRzYWx0c2FsdA$1idRgu6ns74sljt005o5BblTKV7Jul0HPGT6aXWnXKY",
    ];

    #[test]
    fn hashes_of_the_usual_libraries_are_checked() {
        for hash in HASHES {
            assert_eq!(check(hash), Ok(()), "{hash}");
            assert!(verify(b"correct horse", hash) && !verify(b"correct horsf", hash), "{hash}");
        }
        let costly = [
            "$2b$31$L6Bc/AlTQHyd9liGgGEZyOFLPHNgyxeEPfgYfBCVxJ7JIlwxyVU3u",
            "$argon2id$v=19$m=4194304,t=2,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNo",
        ];
        for bad in ["", "correct horse", "$1$salt$hash", "5f4dcc3b5aa765d61d8327deb882cf99"].iter().chain(&costly) {
            assert!(check(bad).is_err() && !verify(b"correct horse", bad), "{bad}");
        }
    }
}
