//! Finds the name that a new one could be mistaken for.
//!
//! Suppose that Ana has an account, and a visitor joins as `аna`, whose first letter is Cyrillic. The two names differ,
//! but no reader can see that, and a private message for Ana would go to whichever the writer happens to click.
//! Unicode's [security standard](https://www.unicode.org/reports/tr39/#Confusable_Detection) gives each text a
//! *skeleton*, which is the same for texts that look alike.

use group::Name;
use unicode_security::skeleton;

use super::Chat;
use crate::id::Person;
use crate::names::directory::Role;

impl Chat {
    /// Returns a different name that looks like this one, if it belongs to an account, to a member with a data
    /// directory, or to somebody who is here. The names of `asker` do not count.
    pub fn look_alike(&self, name: &Name, asker: Option<Person>) -> Option<Name> {
        let mut holders = Vec::new();
        for account in self.guests().all_accounts() {
            holders.push((account.person(), &account.name));
        }
        let absent_members = self.people.away().filter(|known| known.role == Role::Member);
        for known in self.people.present().chain(absent_members) {
            if !self.people.is_removed(known.id) {
                holders.push((Person::of(known.id), &known.name));
            }
        }
        let (_, other) =
            holders.into_iter().find(|(person, other)| Some(*person) != asker && look_alike(name, other))?;
        Some(other.clone())
    }
}

fn look_alike(one: &Name, other: &Name) -> bool {
    // The standard also takes `rn` for `m`, and `1` for `l`. Readers can tell those apart, and such names are common.
    let are_plain = one.as_str().is_ascii() && other.as_str().is_ascii();
    if are_plain || one.key() == other.key() {
        return false;
    }
    // Some letters look alike only as capitals, such as the Cyrillic `В`, and others only as small letters.
    let as_written = |name: &Name| skeleton(name.as_str()).collect::<String>().to_lowercase();
    as_written(one) == as_written(other) || skeleton(&one.key()).eq(skeleton(&other.key()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_borrow_letters_of_another_script_look_alike() {
        let are_alike = |(one, other): (&str, &str)| look_alike(&one.parse().unwrap(), &other.parse().unwrap());
        assert_eq!([("аna", "Ana"), ("Вen", "ben"), ("cοra", "cora"), ("copa", "сора")].map(are_alike), [true; 4]);
        assert_eq!([("bern", "bem"), ("zoë", "zoe"), ("Аня", "аня"), ("анна", "anna")].map(are_alike), [false; 4]);
    }
}
