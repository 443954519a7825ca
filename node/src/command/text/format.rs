//! Turns a member's events, and the answers to commands such as `@members` and `@status`, into text for a person.
//!
//! For example, [`event()`] turns a chat message into the line `[ana] hi`, and [`status()`] makes a table of the
//! leader, the quorum and the links. Several front ends show these texts, so nothing here prints, wraps or colours
//! them.
//!
//! Free text from other members, such as an address or the reason for an election, is escaped. Otherwise a line break
//! or a terminal's control sequence in it could forge a line of the chat.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::time::Duration;

use folkmoot::text::escape;
use folkmoot::{
    Address, Config, Details, Displaced, Event, Leader, LockUsage, Member, MemberWork, Members, Name, PeerId, Report,
    Row, Status, Timestamp, WorkState, WorkStatus,
};
use group::AwaitedVoter;

pub(crate) use super::ids::Ids;
use super::phrases::{count, list};
use super::shown::{Body, Said, Shown};
use super::wrap;
use crate::command::typed;
use crate::display::announcement;

/// Formats an event for the member `me`. Returns `None` if the event has no line.
pub(crate) fn event(event: &Event, me: PeerId) -> Option<Shown> {
    let news = |text| Some(Shown::News(text));
    let complaint = |text| Some(Shown::Complaint(text));
    match event {
        Event::Leader(Some(leader)) if leader.me => news("**You are now the leader**".into()),
        Event::Joined { .. } | Event::Left { .. } | Event::Renamed { .. } | Event::Leader(_) => {
            announcement::line(event).map(Shown::News)
        }
        Event::Message(message) if message.from_id == me && !message.earlier => None,
        Event::Message(message) => Some(said(&message.from, "", &message.text, message.sent_at)),
        Event::Private(private) => Some(said(&private.from, " -> you", &private.text, private.sent_at)),
        Event::Skipped { lines } => {
            complaint(format!("{lines} messages are lost from the live chat: @history may still have them"))
        }
        Event::Lagged { events } => {
            complaint(format!("{events} messages are lost: they came faster than they could be shown"))
        }
        Event::Disk { trouble: None } => news("**the disk works again: messages are kept**".into()),
        Event::Disk { trouble: Some(trouble) } => complaint(super::notices::disk_trouble(trouble)),
        Event::Alarm(detail) => {
            complaint(format!("the history is inconsistent, so run `folkmoot doctor`: {}", escape(detail)))
        }
        // The lines of these depend on earlier events: see the conversation.
        Event::Proposal(_) | Event::Confirmed { .. } | Event::Unconfirmed { .. } | Event::Quorum { .. } => None,
        Event::Entry(_) | Event::Cast { .. } | Event::Bye(_) => None,
        _ => None,
    }
}

fn said(from: &Name, after: &'static str, text: &str, at: Timestamp) -> Shown {
    let name = from.to_string();
    let body = Body::new(text);
    Shown::Said(Said {
        room: String::new(),
        before: "",
        name,
        after,
        body,
        at,
        calls: false,
        is_action: false,
        reference: None,
        watched: None,
    })
}

/// Formats a private message that this member sent, after its delivery.
pub(crate) fn delivered(to: &str, text: &str, at: Timestamp) -> Shown {
    let name = escape(to).into_owned();
    let body = Body::new(text);
    Shown::Said(Said {
        room: String::new(),
        before: "you -> ",
        name,
        after: "",
        body,
        at,
        calls: false,
        is_action: false,
        reference: None,
        watched: None,
    })
}

/// Returns the command with which others join a member that is alone.
pub(crate) fn way_in(address: &Address, group: &str) -> Shown {
    // The path of the program, as it was typed. A program that was just built is in no directory of PATH.
    let program =
        std::env::args_os().next().map_or("folkmoot".into(), |program| escape(&program.to_string_lossy()).to_string());
    let group = if group == Config::DEFAULT_GROUP { String::new() } else { format!(" --group '{}'", escape(group)) };
    Shown::Command(format!("**others join with: {program} --name NAME --leader {address}{group}**"))
}

/// Formats the answer to `@members`.
pub(crate) fn members(list: &Members, missing: &[AwaitedVoter], me: PeerId, ids: Ids, now: Timestamp) -> String {
    const MISSING: &str = "(missing voter)";
    let heads = ["name", "id", "address", "via", "priority", "leads", "member for", ""].map(String::from);
    let row = |member: &Member| {
        let leads = if member.leader { "leads" } else { "" };
        // The leader lists a silent member for a while.
        let is_missing = missing.iter().any(|voter| voter.id == member.id && !voter.is_reachable);
        let note = if member.id == me {
            "(you)"
        } else if is_missing {
            MISSING
        } else {
            ""
        };
        [
            member.name.to_string(),
            ids.of_member(member.id),
            escape(member.address.as_str()).into_owned(),
            member.via.as_str().into(),
            member.priority.to_string(),
            leads.into(),
            span(between(member.joined_at, now)),
            note.into(),
        ]
    };
    let mut rows: Vec<[String; 8]> = [heads].into_iter().chain(list.members.iter().map(row)).collect();
    for voter in missing {
        if list.members.iter().all(|member| member.id != voter.id) {
            let note = if voter.is_removed { "(missing voter, removed)" } else { MISSING };
            rows.push([voter.name.as_str(), &ids.of_member(voter.id), "", "", "", "", "", note].map(String::from));
        }
    }
    table(&rows)
}

/// Formats the answer to `@leader`.
pub(crate) fn leader(leader: Option<&Leader>, now: Timestamp) -> String {
    let Some(Leader { name, epoch, me, reason, since, .. }) = leader else {
        return "nobody leads at the moment: a leader is being elected".into();
    };
    let who = if *me { "You lead".to_owned() } else { format!("{name} leads") };
    let long = span(between(*since, now));
    format!("{who} since {since} ({long}), in epoch {epoch}: {}", escape(reason))
}

/// Formats the answer to `@leaders`.
pub(crate) fn leaders(leaders: &[Leader]) -> String {
    let line = |Leader { name, epoch, me, reason, since, .. }: &Leader| {
        let who = if *me { "you".to_owned() } else { name.to_string() };
        format!("{since}  {who}, epoch {epoch}: {}", escape(reason))
    };
    leaders.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Formats the answer to `@status`.
pub(crate) fn status(
    status: &Status,
    work: &WorkStatus,
    details: Option<&Details>,
    group: &str,
    gateway: Option<SocketAddr>,
    passed_over: Option<String>,
) -> String {
    let leader = match &status.leader {
        Some(leader) if leader.me => "you".to_owned(),
        Some(leader) => leader.name.to_string(),
        None => "nobody at the moment".to_owned(),
    };
    let mut rows = vec![
        ["you".to_owned(), format!("{} at {}", status.name, escape(status.address.as_str()))],
        ["id".to_owned(), status.id.to_string()],
        ["group".to_owned(), escape(group).into_owned()],
        ["leader".to_owned(), leader],
        ["epoch".to_owned(), status.epoch.to_string()],
        ["members".to_owned(), format!("{}, you included", status.members)],
    ];
    let confirmed = if status.confirmed == 0 { "nothing yet".into() } else { format!("up to #{}", status.confirmed) };
    rows.push(["confirmed".to_owned(), confirmed]);
    rows.push(["waiting".to_owned(), count(status.unconfirmed as u64)]);
    let fixed = details.and_then(|details| details.fixed_voters).map(|fixed| format!(" (fixed at {fixed})"));
    let fixed = details.and_then(|details| details.voter_goal).map(|goal| format!(" (changing to {goal})")).or(fixed);
    let names =
        details.filter(|details| !details.voter_names.is_empty()).map(|it| format!(": {}", list(&it.voter_names)));
    rows.push([
        "voters".to_owned(),
        format!("{}{}{}", status.voters, fixed.unwrap_or_default(), names.unwrap_or_default()),
    ]);
    if let Some(details) = details
        && details.observer
    {
        let role = if details.is_seated_observer {
            "observer, but still a voter until it stops cleanly beside a spare"
        } else {
            "observer: it takes no voter's seat, and runs no job"
        };
        rows.push(["role".to_owned(), role.to_owned()]);
    }
    rows.push(["quorum".to_owned(), quorum(status, details.unwrap_or(&Details::default()))]);
    if let Some(halt) = details.and_then(|details| details.halt.as_ref()) {
        rows.push(["halted".to_owned(), halt.problem.clone()]);
        rows.push(["remedy".to_owned(), halt.remedy.to_owned()]);
    }
    rows.extend(passed_over.map(|why| ["rank".to_owned(), why]));
    rows.extend(work_rows(work));
    rows.extend(details.into_iter().flat_map(detail_rows));
    rows.extend(secrets(status, details));
    rows.extend(
        status.barred.iter().map(|barred| ["removed".to_owned(), format!("{}: @allow {}", barred.name, barred.id)]),
    );
    rows.extend(gateway.map(|address| ["gateway".to_owned(), address.to_string()]));
    let direct = status.links.iter().filter(|link| link.through.is_none()).count();
    rows.push(["links".to_owned(), format!("{direct} of {}", status.links.len())]);
    for link in &status.links {
        let way = link.through.as_ref().map(|through| format!("relayed through {through}"));
        rows.push([format!("  {}", link.name), way.unwrap_or_else(|| round_trip(link.round_trip))]);
    }
    let rows = table(&rows);
    if status.mesh.len() < 2 {
        return rows;
    }
    let matrix: Vec<_> = status.mesh.iter().enumerate().map(matrix_row).collect();
    format!("{rows}\nwho is linked to whom\n{}", table(&matrix))
}

/// Says who works or why nobody does, and lists the members' states. A group without work or checks has no such rows.
fn work_rows(work: &WorkStatus) -> Vec<[String; 2]> {
    if !work.expected && work.members.iter().all(|member| member.state == WorkState::Idle) {
        return Vec::new();
    }
    let place = match work.at.as_ref().zip(work.since) {
        Some((name, since)) => format!("on {name} since {since}"),
        None if work.expected && work.down_s == 0 => "not known to run".into(),
        None if work.expected => format!("nowhere for {} s", work.down_s),
        None => "none".into(),
    };
    let why = work.why.as_ref().map(|why| format!(": {}", escape(why))).unwrap_or_default();
    let member = |MemberWork { name, state, reason, restarts, program, .. }: &MemberWork| {
        let program = program.as_ref().map(|program| format!(", command {}", escape(program))).unwrap_or_default();
        let restarts = if *restarts == 0 { String::new() } else { format!(", restarts {restarts}") };
        let reason = reason.as_ref().map(|reason| format!(": {}", escape(reason))).unwrap_or_default();
        [format!("  {name}"), format!("{}{program}{restarts}{reason}", state.as_str())]
    };
    [["work".into(), place + &why]].into_iter().chain(work.members.iter().map(member)).collect()
}

/// Lists who runs which version, and any trouble with the data directory.
fn detail_rows(details: &Details) -> Vec<[String; 2]> {
    let mut by_version = BTreeMap::<_, Vec<_>>::new();
    details.versions.iter().for_each(|(name, version)| by_version.entry(version).or_default().push(name.as_str()));
    let versions =
        by_version.iter().map(|(version, names)| ["version".into(), format!("{version}: {}", names.join(", "))]);
    let mut rows: Vec<_> = versions.collect();
    rows.extend(details.level.map(|level| ["level".into(), level.to_string()]));
    if let Some(locks) = &details.locks {
        if let Some(LockUsage { keys, bytes, sessions, held, waiting, .. }) = locks.usage
            && locks.begun
        {
            rows.push(["locks".into(), format!("{held} held, {waiting} waiting")]);
            rows.push(["sessions".into(), sessions.to_string()]);
            rows.push(["keys".into(), format!("{keys} ({})", chat::file::size(bytes as u64))]);
        }
        rows.extend((!locks.begun).then(|| ["locks".into(), "not begun: `doctor` says why".into()]));
        rows.extend(
            (!locks.lacking.is_empty()).then(|| ["locks".into(), format!("lacking at {}", list(&locks.lacking))]),
        );
    }
    if let Some(disk) = &details.disk {
        rows.extend((!disk.fit).then(|| ["disk".into(), "writes fail or hang".into()]));
        let merged = (disk.displaced != Displaced::default()).then_some(Report::Merged(disk.displaced));
        rows.extend(merged.map(|report| ["history".into(), report.to_string()]));
    }
    rows
}

/// Says who accepts which secret. So people see when they can go on with the change of one.
fn secrets(status: &Status, details: Option<&Details>) -> Vec<[String; 2]> {
    // A voter that is away would be locked out by the next step, which is intended only for a removed one.
    let in_reach = status.links.iter().map(|link| &link.name).chain([&status.name]);
    let accounted_for: Vec<_> =
        in_reach.chain(details.into_iter().flat_map(|details| &details.removed_voters)).collect();
    let away: Vec<_> = status.missing.iter().filter(|name| !accounted_for.contains(name)).cloned().collect();
    let unknown = if away.is_empty() { String::new() } else { format!(" (unknown for {})", list(&away)) };
    // `status.members` also counts guests and gateway clients, who have no secret.
    let all = status.links.len() + 1 + away.len();
    let accepted = status.secrets.iter().map(|secret| match secret.members {
        members if members == all => format!("{}, which all members accept", secret.id),
        members => format!("{}, which {members} of {all} members accept{unknown}", secret.id),
    });
    let mut texts: Vec<_> = accepted.collect();
    if texts.is_empty() {
        texts.push("none: everybody who reaches a member can join".into());
    }
    texts.into_iter().map(|text| ["secret".to_owned(), text]).collect()
}

/// Says what has become of the missing voters.
fn missing(status: &Status, details: &Details) -> String {
    let (failed, absent): (Vec<_>, Vec<_>) =
        status.missing.iter().cloned().partition(|name| details.failed_voters.contains(name));
    let (replaced, absent): (Vec<_>, Vec<_>) =
        absent.into_iter().partition(|name| details.replaced_voters.contains(name));
    // After a takeover, a voter in reach may follow another history.
    let is_in_reach = |name: &Name| *name == status.name || status.links.iter().any(|link| link.name == *name);
    let (in_reach, absent): (Vec<_>, Vec<_>) = absent.into_iter().partition(is_in_reach);
    let kinds = [
        (absent, "cannot be reached"),
        (in_reach, "cannot vote at present"),
        (failed, "cannot write to disk"),
        (replaced, "came back with a new data directory or none, and so without the old vote"),
    ];
    let kinds =
        kinds.iter().filter(|(names, _)| !names.is_empty()).map(|(names, why)| format!("{} {why}", list(names)));
    kinds.collect::<Vec<_>>().join(", and ")
}

/// Says if the group can confirm messages, and names the missing voters.
pub(crate) fn quorum(status: &Status, details: &Details) -> String {
    let missing = missing(status, details);
    match (status.quorum, missing.is_empty()) {
        (true, true) => "yes".into(),
        (true, false) => format!("yes, though {missing}"),
        (false, true) => "no".into(),
        (false, false) => format!("no: {missing}"),
    }
}

/// Formats one member's row of the matrix of links: `x` for a link, `-` for none, `.` for the member itself.
fn matrix_row((own, row): (usize, &Row)) -> [String; 2] {
    let mark = |(column, linked): (usize, &bool)| match (column == own, linked) {
        (true, _) => ".",
        (false, true) => "x",
        (false, false) => "-",
    };
    let marks: Vec<_> = row.linked.iter().enumerate().map(mark).collect();
    [format!("  {}", row.name), marks.join(" ")]
}

/// Formats the answer to `@help` for pipes and the page.
pub(crate) fn help() -> String {
    let text = [
        "any text".to_owned(),
        "says it to everyone; a text that begins with @ or / is typed with @@ or //".to_owned(),
    ];
    let commands = typed::forms().map(|form| [typed::usage(form), form.does.to_owned()]);
    let table = table(&[text].into_iter().chain(commands).collect::<Vec<_>>());
    format!("{table}\n{NUMBERS}")
}

/// The explanation of numbers, for a person.
const NUMBERS: &str = "\
Everybody sees a message at once. Soon it also has a number in the history, the same for everybody.
@history shows the numbers, such as #812, or · for a message that still waits.";

/// Aligns the columns of rows, with two spaces between them. There is no newline at the end.
pub(super) fn table<const COLUMNS: usize>(rows: &[[String; COLUMNS]]) -> String {
    let mut widths = [0; COLUMNS];
    for row in rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(wrap::width(cell));
        }
    }
    let mut shown = String::new();
    for row in rows {
        let mut line = String::new();
        for (width, cell) in widths.iter().zip(row) {
            let _ = write!(line, "{cell}{:1$}", "", width - wrap::width(cell) + 2);
        }
        shown.push_str(line.trim_end());
        shown.push('\n');
    }
    shown.pop();
    shown
}

/// Returns the time from one moment to another. It is zero if the clocks disagree about their order.
pub(crate) fn between(from: Timestamp, to: Timestamp) -> Duration {
    Duration::from_millis(to.as_millis().saturating_sub(from.as_millis()))
}

/// Formats a duration in its two greatest units.
pub(crate) fn span(length: Duration) -> String {
    let seconds = length.as_secs();
    let days = seconds / 86_400;
    let hours = seconds / 3_600 % 24;
    let minutes = seconds / 60 % 60;
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, _) => format!("{minutes} min {} s", seconds % 60),
        (0, _, _) => format!("{hours} h {minutes} min"),
        _ => format!("{days} d {hours} h"),
    }
}

fn round_trip(trip: Option<Duration>) -> String {
    trip.map_or("not measured yet".into(), |trip| format!("{:.3} ms", trip.as_secs_f64() * 1000.0))
}

#[cfg(test)]
#[path = "format_tests.rs"]
mod tests;
