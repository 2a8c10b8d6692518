//! Encrypts a text with a passphrase.

use std::fmt;
use std::num::NonZeroU32;

use hivemind_pki::random_bytes;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use serde::{Deserialize, Serialize};

/// The minimum length of a passphrase, in characters.
pub const MIN_PASSPHRASE: usize = 12;

/// The iterations of PBKDF2-HMAC-SHA256 that OWASP recommends since 2023. They take about a fifth
/// of a second.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).expect("not zero");
/// A file with more iterations is not decrypted: it would only use up CPU time.
const MAX_ITERATIONS: u32 = 100_000_000;
/// Binds the ciphertext to its purpose.
const PURPOSE: &[u8] = b"hivemind backup 1";

/// A text that only a passphrase can decrypt: AES-256-GCM with a key from PBKDF2-HMAC-SHA256 (RFC
/// 8018).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedText {
    /// Random, so no key is ever used for two texts.
    salt: [u8; 32],
    iterations: u32,
    ciphertext: Vec<u8>,
}

impl SealedText {
    /// Takes a fifth of a second.
    pub(crate) fn seal(text: &str, passphrase: &str) -> Self {
        let salt: [u8; 32] = random_bytes();
        let mut ciphertext = text.as_bytes().to_vec();
        let sealed = derive_key(passphrase, &salt, ITERATIONS).seal_in_place_append_tag(
            nonce(),
            Aad::from(PURPOSE),
            &mut ciphertext,
        );
        sealed.expect("the text is short");
        SealedText {
            salt,
            iterations: ITERATIONS.get(),
            ciphertext,
        }
    }

    /// Decrypts the text. `None` if the passphrase is wrong.
    pub fn open(&self, passphrase: &str) -> Option<String> {
        let iterations = NonZeroU32::new(self.iterations)
            .filter(|iterations| iterations.get() <= MAX_ITERATIONS)?;
        let mut text = self.ciphertext.clone();
        let text = derive_key(passphrase, &self.salt, iterations)
            .open_in_place(nonce(), Aad::from(PURPOSE), &mut text)
            .ok()?;
        String::from_utf8(text.to_vec()).ok()
    }
}

impl fmt::Debug for SealedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SealedText")
    }
}

fn derive_key(passphrase: &str, salt: &[u8], iterations: NonZeroU32) -> LessSafeKey {
    let mut key = [0; 32];
    pbkdf2::derive(
        PBKDF2_HMAC_SHA256,
        iterations,
        salt,
        passphrase.as_bytes(),
        &mut key,
    );
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).expect("AES-256 keys have 32 bytes"))
}

/// Each key encrypts only one text, so the nonce may be constant.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_passphrase_decrypts_a_text() {
        let sealed = SealedText::seal("secret", "correct horse");
        assert_eq!(sealed.open("correct horse").as_deref(), Some("secret"));
        assert_eq!(sealed.open("correct horse "), None);
        let damaged = SealedText {
            ciphertext: vec![0; sealed.ciphertext.len()],
            ..sealed.clone()
        };
        assert_eq!(damaged.open("correct horse"), None);
        assert_eq!(
            SealedText {
                iterations: 0,
                ..sealed.clone()
            }
            .open("correct horse"),
            None
        );
        assert_ne!(
            sealed,
            SealedText::seal("secret", "correct horse"),
            "each one has its own salt"
        );
    }
}
