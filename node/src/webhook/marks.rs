//! Makes a text say what the receiver knows about its alerts, since other members get only the text.
//!
//! A text that is read correctly stays as it is. Otherwise the true mark goes first, and stray ones are quoted.

use chat::alerting::{layout, spell_out_ok};
use folkmoot::AlertState;
use folkmoot::internal::charset::Encoding;
use folkmoot::text::quote;

use super::draft::Draft;
use super::kuma;
use super::mentions::Mentions;

/// The longest key, in bytes. A longer one counts too, but its sender is told.
const MAX_KEY_BYTES: usize = 256;

/// Values of a field such as `status` that probably mean a recovery, though not surely enough to end an alert. `1` and
/// `true` are not among them, because they are just as likely to be the exit status of a failure, or to mean "firing".
const SOUNDS_RESOLVED: [&str; 6] = ["ok", "up", "success", "recovered", "closed", "fixed"];

/// What a sender says beside the body. Each part may be empty.
#[derive(Default)]
pub(crate) struct Hints {
    pub(crate) title: String,
    /// The identity of the alert.
    pub(crate) key: String,
    pub(crate) state: String,
    /// The name and the value of a parameter or field that may be meant as the state, such as `status=resolved`.
    pub(crate) status: Option<(String, String)>,
    pub(crate) mentions: Mentions,
    /// The encoding that its `Content-Type` declares.
    pub(crate) encoding: Option<&'static Encoding>,
}

/// What a body says about its alerts.
pub(super) enum Known {
    Nothing,
    State(AlertState),
    /// The lines that structure a group, in order.
    Group(Vec<String>),
}

impl Hints {
    /// The names under which senders give a state by mistake.
    pub(crate) const STATUS_NAMES: [&str; 4] = ["status", "state", "State", "resolved"];

    /// Returns what is wrong with them. No alert is dropped for that.
    pub(super) fn complaint(&self) -> Option<String> {
        let is_known = ["", "firing", "resolved"].iter().any(|known| self.state.trim().eq_ignore_ascii_case(known));
        let state = (!is_known).then(|| {
            let state = quote(&self.state).replace(['`', '\n'], " ");
            format!("the state `{state}` is unknown, so this counts as firing: give state=firing or state=resolved")
        });
        let key = (self.key.len() > MAX_KEY_BYTES)
            .then(|| format!("the key has more than {MAX_KEY_BYTES} bytes: shorten it"));
        state.into_iter().chain(key).reduce(|first, second| format!("{first}; {second}"))
    }

    /// Returns true if nothing but [`status`](Self::status) can keep a post from counting as firing.
    pub(super) fn lacks_state(&self, series: &str, draft: &Draft) -> bool {
        !self.key.is_empty() && self.state.trim().is_empty() && series.is_empty() && state_of(draft, "").is_none()
    }

    /// Returns a note for the message's readers if the sender seems to report a recovery in a way that is not understood.
    pub(super) fn doubt_status(&self) -> Option<String> {
        let (name, value) = self.status.as_ref()?;
        let value = value.trim();
        let may_be_resolved = SOUNDS_RESOLVED.iter().any(|word| value.eq_ignore_ascii_case(word));
        may_be_resolved.then(|| {
            format!("`{name}={value}` is unknown, so this counts as firing: give state=resolved to end an alert")
        })
    }

    /// Corrects a text, and returns its series.
    pub(super) fn apply(&self, known: Known, series: String, draft: &mut Draft) -> String {
        let state = self.state.trim();
        if matches!(known, Known::Nothing)
            && self.key.is_empty()
            && let Some(readable) = kuma::with_plain_name(draft.as_str())
        {
            *draft = Draft::default();
            draft.line(&readable);
        }
        let may_resolve =
            matches!(known, Known::Nothing) && (state.is_empty() || state.eq_ignore_ascii_case("resolved"));
        if may_resolve && let Some(resolution) = spell_out_ok(draft.as_str()) {
            *draft = Draft::default();
            draft.line(&resolution);
        }
        let given = match state {
            "" if self.key.is_empty() || !series.is_empty() => None,
            "" => state_of(draft, "").or(Some(self.state_by_status())),
            state if state.eq_ignore_ascii_case("resolved") => Some(AlertState::Resolved),
            _ => Some(AlertState::Firing),
        };
        match (given, known) {
            (Some(state), _) if !self.key.is_empty() => {
                let series = format!("key={}", self.key);
                mark(state, &series, &quote(&self.key), draft);
                return series;
            }
            (_, Known::Group(lines)) => quote_strays(&lines, !series.is_empty(), draft),
            (_, Known::State(state)) | (Some(state), _) if !draft.is_empty() => mark(state, &series, "", draft),
            _ => {}
        }
        series
    }

    /// Alertmanager and Grafana call the state `status`, so people do too.
    fn state_by_status(&self) -> AlertState {
        let is_resolved = self.status.as_ref().is_some_and(|(_, value)| value.trim().eq_ignore_ascii_case("resolved"));
        if is_resolved { AlertState::Resolved } else { AlertState::Firing }
    }
}

/// Makes a text one alert with this state. `name` is its headline if its first line cannot be.
fn mark(state: AlertState, series: &str, name: &str, draft: &mut Draft) {
    let is_structure = |line: &str| !series.is_empty() && (layout::is_header(line) || layout::is_receiver_link(line));
    if state_of(draft, series) == Some(state) && !draft.as_str().lines().map(str::trim).any(is_structure) {
        return;
    }
    let text = std::mem::take(draft);
    let (first, rest) = text.as_str().split_once('\n').unwrap_or((text.as_str(), ""));
    let title = first.trim().replace("**", "");
    let is_plain = !title.is_empty() && !title.starts_with('`') && !is_structure(&title);
    let (heading, rest) = match AlertState::of_line(&title) {
        Some(own) if own == state && is_plain && state == AlertState::Firing => (title, rest),
        None if is_plain => (format!("{} {title}", state.mark()), rest),
        _ => (format!("{} {name}", state.mark()), text.as_str()),
    };
    draft.line(&format!("{}\n{rest}", heading.trim_end()));
    let mut is_first = true;
    draft.quote(|line| !std::mem::take(&mut is_first) && (AlertState::of_line(line).is_some() || is_structure(line)));
}

/// Quotes the sender's own lines that would pass for the `structure` of its group.
fn quote_strays(structure: &[String], has_series: bool, draft: &mut Draft) {
    let fires =
        structure.iter().any(|line| layout::is_header(line) && AlertState::of_line(line) == Some(AlertState::Firing));
    let mut passed = 0;
    draft.quote(|line| {
        if structure.get(passed).is_some_and(|next| next == line) {
            passed += 1;
            return false;
        }
        let state = AlertState::of_line(line);
        let is_alert = if has_series { layout::is_header(line) } else { state.is_some() };
        let is_note = line.starts_with(layout::LEFT_OUT)
            || layout::firing_count(line).is_some()
            || layout::start_in(line).is_some();
        // Older members take any firing mark for the state of the whole message.
        passed > 0 && is_alert
            || is_note
            || layout::is_receiver_link(line)
            || !fires && state == Some(AlertState::Firing)
    });
}

/// Returns the state that members would read from a text.
fn state_of(draft: &Draft, series: &str) -> Option<AlertState> {
    let report = draft.report(series);
    report.alerts.iter().filter_map(|alert| alert.state).max_by_key(|state| *state == AlertState::Firing)
}
