//! Tokens, which tell a request of somebody invited from one of a stranger (pure).

use std::fmt;
use std::hint::black_box;
use std::str::FromStr;

/// A random number that nobody guesses. Its text form is 32 hexadecimal digits.
#[derive(Clone, Copy)]
pub(super) struct Token(u128);

impl Token {
    pub(super) fn random() -> Self {
        Self(rand::random())
    }

    /// Compares two tokens in constant time, so that no stranger finds one digit by digit.
    pub(super) fn matches(self, other: Self) -> bool {
        black_box(self.0 ^ other.0) == 0
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// No log shows a token.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

impl FromStr for Token {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let is_token = text.len() == 32 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        if is_token { u128::from_str_radix(text, 16).map(Self).map_err(|_| ()) } else { Err(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_matches_its_own_text_and_no_other() {
        let token = Token::random();
        let text = token.to_string();
        assert!(text.parse::<Token>().unwrap().matches(token) && !Token::random().matches(token));
        for wrong in ["", &text[1..], &format!("{text}0"), &format!("+{}", &text[1..]), &"g".repeat(32)] {
            assert!(wrong.parse::<Token>().is_err(), "{wrong}");
        }
        assert_eq!(format!("{token:?}"), "Token");
    }
}
