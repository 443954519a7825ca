//! PEM files as people save and join them (pure).
//!
//! rustls silently skips a section unless its `-----BEGIN` starts a line, so a chain could lose its issuer.

/// Puts each boundary on a line of its own, and removes comments, indentation and byte order marks.
pub(super) fn tidy(file: &[u8]) -> String {
    // PEM is ASCII, so this also reads UTF-16. No decoder would do, because each of the files that were joined into this
    // one may have another encoding.
    let ascii: String = file.iter().filter(|byte| matches!(byte, 1..=127)).map(|byte| char::from(*byte)).collect();
    let lines = ascii.split(['\r', '\n']).map(str::trim).filter(|line| !line.starts_with(['#', ';']));
    let mut text: String = lines.flat_map(|line| [line, "\n"]).collect();
    for start in ["-----BEGIN ", "-----END "] {
        text = text.replace(start, &format!("\n{start}"));
    }
    for end in ["CERTIFICATE-----", "KEY-----", "PARAMETERS-----"] {
        text = text.replace(end, &format!("{end}\n"));
    }
    // RFC 7468, section 5.1, names these former labels.
    text.replace(" X509 CERTIFICATE-", " CERTIFICATE-").replace(" X.509 CERTIFICATE-", " CERTIFICATE-")
}

/// Returns true if a file shows traces of more certificates than the number that were read from it.
pub(super) fn has_more_certificates(file: &[u8], read: usize) -> bool {
    let text = tidy(file);
    let is_boundary =
        |line: &&str| (line.contains("CERTIFICATE") || line.contains("PKCS7")) && !line.contains("REQUEST");
    let count = |word| text.lines().filter(is_boundary).filter(|line| line.contains(word)).count();
    // A certificate begins with two nested sequences in DER, and so with `MII` in Base64.
    let has_der = file.windows(6).any(|bytes| matches!(bytes, [0x30, 0x82, _, _, 0x30, 0x81 | 0x82]));
    let between_sections = text.split("-----END ").filter_map(|part| part.split("-----BEGIN ").next());
    let has_base64 = between_sections.flat_map(str::lines).any(|line| line.starts_with("MII"));
    count("BEGIN") > read || count("END") > read || has_der || has_base64
}

/// Reads any bytes as the start of a PEM file.
///
/// # Panics
///
/// They hide the certificate that follows them, or the loss of one would go unnoticed.
#[cfg(any(test, fuzzing))]
pub fn fuzz(start: &[u8]) {
    use futures_rustls::pki_types::CertificateDer;
    use futures_rustls::pki_types::pem::PemObject as _;

    let file =
        [start, "\n\u{feff}-----BEGIN CERTIFICATE-----\nbGFzdCEh\n-----END CERTIFICATE-----".as_bytes()].concat();
    if let Ok(chain) = CertificateDer::pem_slice_iter(tidy(&file).as_bytes()).collect::<Result<Vec<_>, _>>() {
        assert!(!chain.is_empty() && has_more_certificates(&file, chain.len() - 1));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("pem", super::fuzz);
    }
}
