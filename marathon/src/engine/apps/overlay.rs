//! A map as it will be after a change, without a copy of it.

use std::collections::BTreeMap;

use super::tree::below;

/// Changes on top of a map of groups or apps, which itself stays as it is.
#[derive(Debug)]
pub struct Overlay<'a, T> {
    present: &'a BTreeMap<String, T>,
    /// `None` stands for a removal.
    changes: BTreeMap<String, Option<T>>,
}

impl<'a, T: Clone> Overlay<'a, T> {
    pub fn new(present: &'a BTreeMap<String, T>) -> Self {
        let changes = BTreeMap::new();
        Self { present, changes }
    }

    pub fn get(&self, id: &str) -> Option<&T> {
        self.changes
            .get(id)
            .map_or_else(|| self.before(id), Option::as_ref)
    }

    /// The value without the changes.
    pub fn before(&self, id: &str) -> Option<&'a T> {
        self.present.get(id)
    }

    pub fn get_mut(&mut self, id: &str) -> Option<&mut T> {
        if !self.changes.contains_key(id) {
            self.insert(id, self.before(id)?.clone());
        }
        self.changes.get_mut(id)?.as_mut()
    }

    pub fn insert(&mut self, id: &str, value: T) {
        self.changes.insert(id.to_owned(), Some(value));
    }

    /// Returns whether there was something to remove.
    pub fn remove(&mut self, id: &str) -> bool {
        let exists = self.get(id).is_some();
        if self.present.contains_key(id) {
            self.changes.insert(id.to_owned(), None);
        } else {
            self.changes.remove(id);
        }
        exists
    }

    /// The ids inside a group at any depth, in no particular order.
    pub fn below<'b>(&'b self, group: &str) -> impl Iterator<Item = &'b str> + use<'a, 'b, T> {
        let kept = below(self.present, group).filter(|(id, _)| !self.changes.contains_key(*id));
        let changed = below(&self.changes, group).filter(|(_, value)| value.is_some());
        let ids = changed.map(|(id, _)| id).chain(kept.map(|(id, _)| id));
        ids.map(String::as_str)
    }

    pub fn is_changed(&self, id: &str) -> bool {
        self.changes.contains_key(id)
    }

    /// Each id that changes, with its value before and after.
    pub fn changes(&self) -> impl Iterator<Item = (&str, Option<&T>, Option<&T>)> {
        let changes = self.changes.iter();
        changes.map(|(id, after)| (id.as_str(), self.before(id), after.as_ref()))
    }

    /// The values that are added or replaced, each with the one before it.
    pub fn changes_mut(&mut self) -> impl Iterator<Item = (Option<&T>, &mut T)> {
        let (present, changes) = (self.present, self.changes.iter_mut());
        changes.filter_map(move |(id, after)| Some((present.get(id), after.as_mut()?)))
    }

    /// Forgets the replacements that make no difference.
    pub fn discard_unchanged(&mut self, is_same: impl Fn(&T, &T) -> bool) {
        self.changes
            .retain(|id, after| match (self.present.get(id), after) {
                (Some(before), Some(after)) => !is_same(before, after),
                _ => true,
            });
    }

    /// What changes, as it is before and after.
    pub fn into_difference(self) -> (BTreeMap<String, T>, BTreeMap<String, T>) {
        let (mut before, mut after) = (BTreeMap::new(), BTreeMap::new());
        for (id, value) in self.changes {
            before.extend(self.present.get(&id).map(|old| (id.clone(), old.clone())));
            after.extend(value.map(|new| (id, new)));
        }
        (before, after)
    }
}
