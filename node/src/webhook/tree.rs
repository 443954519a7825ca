//! JSON as a tree of bounded size. A tree of small objects takes a hundred times the memory of its text.
//!
//! Many senders never retry, so a body that exceeds the bound is shortened rather than refused. A note in the tree counts
//! the values that are left out, and repeats their mentions.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use super::calls::may_call;
use super::credentials::is_secret;
use super::draft::{Draft, lost_calls};
use super::fields::{TEXT_FIELDS, text};

/// The most memory for a tree, apart from its strings. It holds about 20,000 of Alertmanager's alerts.
const MAX_TREE_BYTES: usize = 64 << 20;

/// Estimates of the memory that any value takes, and of what an array or an object adds to that.
const VALUE_BYTES: usize = 96;
const ARRAY_BYTES: usize = 128;
const OBJECT_BYTES: usize = 640;

/// How many fields an object may still reach in a full tree, because an alert's text may follow its bulk.
const RESERVED_FIELDS: usize = 64;

/// The room for each such field of the outermost object, in bytes.
const RESERVED_BYTES: usize = 64 << 10;

/// The name of the field that says what is left out.
const NOTE: &str = "… shortened";

pub(super) fn parse(json: &str) -> serde_json::Result<Value> {
    let mut budget = Budget { bytes: MAX_TREE_BYTES, omitted: 0, calling: Draft::default() };
    let mut deserializer = serde_json::Deserializer::from_str(json);
    let mut tree = Reader { budget: &mut budget, place: Place::Root }.deserialize(&mut deserializer)?;
    deserializer.end()?;
    if budget.omitted > 0 {
        let note = format!("{} values are not shown{}", budget.omitted, lost_calls(budget.calling.as_str(), ""));
        match &mut tree {
            Value::Array(items) => items.push(format!("{NOTE}: {note}").into()),
            // A form's payload is parsed twice, and may have a note already.
            object => object[NOTE] = format!("{note}\n{}", text(&object[NOTE])).into(),
        }
    }
    Ok(tree)
}

struct Budget {
    bytes: usize,
    omitted: usize,
    /// The omitted strings that may mention somebody.
    calling: Draft,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Root,
    Inner,
    Omitted,
}

/// Reads one value.
struct Reader<'a> {
    budget: &'a mut Budget,
    place: Place,
}

impl Reader<'_> {
    fn child(&mut self, is_kept: bool) -> Reader<'_> {
        Reader { budget: self.budget, place: if is_kept { Place::Inner } else { Place::Omitted } }
    }

    /// Takes bytes from the budget. Returns false if it was used up.
    fn spend(&mut self, bytes: usize) -> bool {
        let had_room = self.budget.bytes > 0;
        self.budget.bytes = self.budget.bytes.saturating_sub(bytes);
        had_room
    }

    fn scalar<E>(self, value: impl Into<Value>) -> Result<Value, E> {
        self.budget.omitted += usize::from(self.place == Place::Omitted);
        Ok(value.into())
    }
}

impl<'de> DeserializeSeed<'de> for Reader<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Reader<'_> {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        self.scalar(value)
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        self.scalar(value)
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        self.scalar(value)
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        self.scalar(value)
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        if self.place == Place::Omitted && may_call(value) {
            self.budget.calling.line(value);
        }
        self.scalar(value)
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut source: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        self.spend(ARRAY_BYTES);
        loop {
            let is_kept = self.budget.bytes > 0;
            let Some(item) = source.next_element_seed(self.child(is_kept))? else { return Ok(items.into()) };
            if is_kept {
                self.spend(VALUE_BYTES);
                items.push(item);
            }
        }
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut source: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        let has_reserve = self.spend(OBJECT_BYTES);
        while let Some(name) = source.next_key::<String>()? {
            let is_reserved =
                has_reserve && (fields.len() < RESERVED_FIELDS || name == NOTE || TEXT_FIELDS.contains(&name.as_str()));
            if is_reserved && self.place == Place::Root {
                self.budget.bytes = self.budget.bytes.max(RESERVED_BYTES);
            }
            if self.spend(VALUE_BYTES) || is_reserved {
                fields.insert(name, source.next_value_seed(self.child(true))?);
            } else if is_secret(&name) {
                source.next_value::<IgnoredAny>()?;
            } else {
                source.next_value_seed(self.child(false))?;
            }
        }
        Ok(fields.into())
    }
}
