//! Secrets as words, for people who must dictate one: 24 words, as in [BIP 39](https://bips.dev/39/).
//!
//! `words.txt` is the English list of BIP 39, which the crate `bip39` publishes under CC0-1.0. No two of its words
//! begin with the same four letters.

use zeroize::Zeroizing;

use crate::crypto::sha256;

/// The number of words: 24 times 11 bits are the secret and a checksum of 8 bits.
const WORDS: usize = 24;

/// The bits that a word stands for: its place among 2,048.
const BITS: usize = 11;

/// The reasons why words are not a secret. None of them quotes a word.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum WordsError {
    /// There are more or fewer words.
    #[error("there are {0} words, not 24: write all words of the secret")]
    Count(usize),
    /// A word is not in the list. Words count from 1.
    #[error("word {0} is not in the list: check its spelling")]
    Unknown(usize),
    /// All words are in the list, but one of them is not the right one.
    #[error("a word is wrong, or two have changed places: hear the words again")]
    Checksum,
}

pub(crate) fn write(secret: &[u8; 32]) -> Zeroizing<String> {
    let list = list();
    let whole = Zeroizing::new([&secret[..], &sha256(&[secret])[..1]].concat());
    let bit = |at: usize| usize::from(whole[at / 8] >> (7 - at % 8) & 1);
    let mut words = Zeroizing::new(String::with_capacity(WORDS * 9));
    for word in 0..WORDS {
        let place = (0..BITS).fold(0, |place, at| place << 1 | bit(word * BITS + at));
        words.push_str(if word == 0 { "" } else { " " });
        words.push_str(list[place]);
    }
    words
}

pub(crate) fn read(text: &str) -> Result<Zeroizing<[u8; 32]>, WordsError> {
    let count = text.split_whitespace().count();
    if count != WORDS {
        return Err(WordsError::Count(count));
    }
    let list = list();
    let mut whole = Zeroizing::new([0; 33]);
    for (word, written) in text.split_whitespace().enumerate() {
        let place = list.binary_search(&written).map_err(|_| WordsError::Unknown(word + 1))?;
        for at in 0..BITS {
            let bit = place >> (BITS - 1 - at) & 1;
            let to = word * BITS + at;
            whole[to / 8] |= (bit as u8) << (7 - to % 8);
        }
    }
    let (secret, checksum) = whole.split_first_chunk().expect("33 bytes begin with 32");
    if sha256(&[secret])[..1] != *checksum {
        return Err(WordsError::Checksum);
    }
    Ok(Zeroizing::new(*secret))
}

fn list() -> Vec<&'static str> {
    include_str!("words.txt").split_whitespace().collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_list_is_sorted_and_four_letters_tell_its_words_apart() {
        let list = list();
        assert_eq!(list.len(), 1 << BITS);
        let start = |word: &'static str| word.get(..4).unwrap_or(word);
        assert!(list.windows(2).all(|pair| start(pair[0]) < start(pair[1])));
    }

    #[test]
    fn words_are_those_of_bip_39() {
        let zoo = format!("{}vote", "zoo ".repeat(23));
        assert_eq!(*write(&[0xff; 32]), zoo);
        assert_eq!(*write(&[0; 32]), format!("{}art", "abandon ".repeat(23)));
        assert_eq!(*read(&zoo.replace(' ', "\n")).unwrap(), [0xff; 32]);
    }

    #[test]
    fn an_error_says_which_word_is_wrong_and_quotes_none() {
        let words = write(&[7; 32]);
        let (most, last) = words.rsplit_once(' ').unwrap();
        assert_eq!(read(most), Err(WordsError::Count(23)));
        assert_eq!(read(&format!("{most} {last}s")), Err(WordsError::Unknown(24)));
        assert_eq!(read(&format!("zoo {}", words.split_once(' ').unwrap().1)), Err(WordsError::Checksum));
    }

    proptest! {
        #[test]
        fn a_secret_comes_back_from_its_words(secret in any::<[u8; 32]>()) {
            prop_assert_eq!(*read(&write(&secret)).unwrap(), secret);
        }
    }
}
