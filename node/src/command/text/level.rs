//! What a reply says about the group's level, after a command that takes its full effect only at level 4.
//!
//! Suppose that Ana retracts a password. If that raises her group to level 4, she must learn that there is no way back.
//! If the group cannot rise yet, she must learn that the text is still on the disks, and what she can do about that.

use folkmoot::LevelObstacles;
use serde::Serialize;

use super::phrases::list;

const NO_WAY_BACK: &str = "there is no way back to version 0.1.6";

/// The fields that a reply gets. Both are left out if there is nothing to say.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub(crate) struct LevelNotice {
    #[serde(rename = "level_notice", skip_serializing_if = "Option::is_none")]
    pub(crate) text: Option<String>,
    /// True if the command has hidden a text that cannot be erased yet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    only_hidden: bool,
}

/// What a command has taken back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TakenBack {
    Text,
    /// The text that an edit or a new topic has replaced.
    EarlierText,
    /// A sign-in or a membership.
    Access,
    /// The access of a person who can come back by the guest URL, until level 4 retires that.
    GuestUrl,
}

impl LevelNotice {
    /// Returns the notice as a further line of a reply, or nothing.
    pub(crate) fn line(&self) -> String {
        self.text.as_ref().map(|text| format!("\n{text}")).unwrap_or_default()
    }
}

/// Returns the notice for a command that began below level 4. `after` is `None` if the group has reached that since.
pub(crate) fn notice(before: &LevelObstacles, after: Option<&LevelObstacles>, taken_back: TakenBack) -> LevelNotice {
    let Some(after) = after else {
        let text = format!("the group has risen to level 4, at which it erases retracted text, and {NO_WAY_BACK}");
        return LevelNotice { text: Some(text), only_hidden: false };
    };
    let subject = match taken_back {
        // The command has changed nothing, like an edit to the same text.
        _ if !after.needs_operator && !after.is_wanted => return LevelNotice::default(),
        TakenBack::Text => "the text",
        TakenBack::EarlierText => "the earlier text",
        TakenBack::GuestUrl => {
            let text = format!("the guest URL is not retired yet, because that needs level 4: {}", remedies(after));
            return LevelNotice { text: Some(text), only_hidden: false };
        }
        TakenBack::Access if after.needs_operator || before.is_wanted => return LevelNotice::default(),
        TakenBack::Access => {
            let text = format!("the group is to rise to level 4: {}", remedies(after));
            return LevelNotice { text: Some(text), only_hidden: false };
        }
    };
    let text = format!("{subject} is only hidden for now, because erasing needs level 4: {}", remedies(after));
    LevelNotice { text: Some(text), only_hidden: true }
}

/// Names each obstacle with its remedy, and then says how the group gets to level 4.
fn remedies(obstacles: &LevelObstacles) -> String {
    let mut parts = Vec::new();
    if !obstacles.older.is_empty() {
        parts.push(format!("upgrade {} from version 0.1.6", list(&obstacles.older)));
    }
    if !obstacles.unheard.is_empty() {
        let otherwise = if obstacles.needs_operator { "replace" } else { "remove" };
        parts.push(format!("bring back or {otherwise} {}, who may run version 0.1.6", list(&obstacles.unheard)));
    }
    if !obstacles.wait.is_zero() {
        let seconds = obstacles.wait.as_millis().div_ceil(1000);
        parts.push(format!("wait {seconds} s, in case a member of version 0.1.6 is running out of reach"));
    }
    parts.push(match (obstacles.needs_operator, parts.is_empty()) {
        (true, true) => format!("run `folkmoot upgrade --to 4`, after which {NO_WAY_BACK}"),
        (true, false) => format!("then run `folkmoot upgrade --to 4`, after which {NO_WAY_BACK}"),
        (false, true) => format!("the group is about to rise by itself, and {NO_WAY_BACK}"),
        (false, false) => format!("the group then rises by itself, and {NO_WAY_BACK}"),
    });
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn held_by_cy(is_wanted: bool) -> LevelObstacles {
        let mut obstacles = LevelObstacles::default();
        obstacles.unheard.push("cy".into());
        obstacles.is_wanted = is_wanted;
        obstacles
    }

    #[test]
    fn a_hidden_text_is_reported_with_everything_that_is_in_the_way() {
        let mut after = held_by_cy(true);
        after.older.push("ben".parse().unwrap());
        after.wait = Duration::from_millis(2_500);
        let notice = notice(&after, Some(&after), TakenBack::Text);
        assert!(notice.only_hidden);
        assert_eq!(
            notice.text.unwrap(),
            "the text is only hidden for now, because erasing needs level 4: upgrade ben from version 0.1.6; bring back \
             or remove cy, who may run version 0.1.6; wait 3 s, in case a member of version 0.1.6 is running out of \
             reach; the group then rises by itself, and there is no way back to version 0.1.6"
        );
    }

    #[test]
    fn only_the_first_removal_announces_a_rise_that_has_to_wait() {
        let wanted = held_by_cy(true);
        let first = notice(&held_by_cy(false), Some(&wanted), TakenBack::Access);
        assert!(first.text.is_some_and(|text| text.ends_with(NO_WAY_BACK)) && !first.only_hidden);
        assert_eq!(notice(&wanted, Some(&wanted), TakenBack::Access), LevelNotice::default());
    }

    #[test]
    fn with_fixed_voters_only_a_hidden_text_brings_the_advice_to_upgrade() {
        let mut fixed = LevelObstacles::default();
        fixed.needs_operator = true;
        let hidden = notice(&fixed, Some(&fixed), TakenBack::EarlierText);
        assert!(hidden.text.unwrap().contains("level 4: run `folkmoot upgrade --to 4`"));
        assert_eq!(notice(&fixed, Some(&fixed), TakenBack::Access), LevelNotice::default());
    }
}
