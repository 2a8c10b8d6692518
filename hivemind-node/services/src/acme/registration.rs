//! Creates an account at a CA (RFC 8555, section 7.3).
//!
//! `instant-acme` sends a contact only with a key that it creates itself, and some CAs refuse an
//! account without one. So this module signs that one request.

use data_encoding::{BASE64, BASE64URL_NOPAD};
use hivemind_sections::PrivateKey;
use http::header::{CONTENT_TYPE, LOCATION};
use http::{HeaderMap, Request};
use instant_acme::Problem;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair as _};
use rustls::pki_types::PrivatePkcs8KeyDer;
use serde_json::{Value, json};

use crate::acme::connection::CaConnection;
use crate::acme::fault::{Fault, problem_type};

/// A CA may refuse any nonce (RFC 8555, section 6.5).
const NONCE_ATTEMPTS: u32 = 3;

/// A key for the accounts.
pub(crate) fn new_key() -> PrivateKey {
    let key = EcdsaKeyPair::generate_pkcs8(&ES256, &SystemRandom::new());
    let key = key.expect("the system has random numbers, or the node would have no TLS");
    PrivateKey(BASE64.encode(key.as_ref()))
}

pub(crate) fn decode(key: &PrivateKey) -> Result<PrivatePkcs8KeyDer<'static>, Fault> {
    Ok(BASE64.decode(key.0.as_bytes()).map_err(key_fault)?.into())
}

fn key_fault(error: impl std::fmt::Display) -> Fault {
    Fault::refused(format!(
        "cannot use the key of the account ({error}); run `hivemind acme rotate`"
    ))
}

/// Returns the URL of the account, and whether it is new. An existing one keeps its contacts.
pub(crate) async fn register(
    connection: &CaConnection,
    directory: &str,
    key: &PrivateKey,
    contact: Option<&str>,
) -> Result<(String, bool), Fault> {
    let fields = connection.directory(directory).await?;
    let [nonce_url, url] =
        ["newNonce", "newAccount"].map(|name| fields[name].as_str().unwrap_or_default());
    // This agrees to the terms, as the operator has.
    let mut payload = json!({ "termsOfServiceAgreed": true });
    if let Some(contact) = contact {
        payload["contact"] = json!([contact]);
    }
    let mut attempt = 1;
    loop {
        let request = Request::head(nonce_url).body(String::new());
        let response = connection.send(request.map_err(Fault::garbage)?).await?;
        let nonce = header(response.headers(), "replay-nonce")?;
        let request = Request::post(url)
            .header(CONTENT_TYPE, "application/jose+json")
            .body(signed(key, url, nonce, &payload)?);
        let response = connection.send(request.map_err(Fault::garbage)?).await?;
        if response.status().is_success() {
            let account = header(response.headers(), LOCATION.as_str())?;
            let is_new = response.status() == http::StatusCode::CREATED;
            return Ok((account.to_owned(), is_new));
        }
        let problem: Problem = serde_json::from_slice(response.body()).map_err(Fault::garbage)?;
        if problem_type(&problem) != "badNonce" || attempt == NONCE_ATTEMPTS {
            return Err(Fault::of_problem(&problem));
        }
        attempt += 1;
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Result<&'a str, Fault> {
    let value = headers.get(name).and_then(|value| value.to_str().ok());
    value.ok_or_else(|| Fault::garbage(format!("the header {name} is missing")))
}

/// A JSON Web Signature that includes the public key (RFC 8555, section 6.2).
fn signed(key: &PrivateKey, url: &str, nonce: &str, payload: &Value) -> Result<String, Fault> {
    let encode = |bytes: &[u8]| BASE64URL_NOPAD.encode(bytes);
    let random = SystemRandom::new();
    let key = EcdsaKeyPair::from_pkcs8(&ES256, decode(key)?.secret_pkcs8_der(), &random);
    let key = key.map_err(key_fault)?;
    // The point is uncompressed: a byte that says so, and both coordinates.
    let (x, y) = key.public_key().as_ref()[1..].split_at(32);
    let jwk = json!({ "kty": "EC", "crv": "P-256", "x": encode(x), "y": encode(y) });
    let protected = json!({ "alg": "ES256", "jwk": jwk, "nonce": nonce, "url": url });
    let [protected, payload] = [&protected, payload].map(|one| encode(one.to_string().as_bytes()));
    let signature = key.sign(&random, format!("{protected}.{payload}").as_bytes());
    let signature = encode(signature.map_err(key_fault)?.as_ref());
    Ok(json!({ "protected": protected, "payload": payload, "signature": signature }).to_string())
}
