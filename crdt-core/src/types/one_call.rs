//! Edits of one step, which need no closure. Each names its writer and returns its delta.
//!
//! They are short forms of [`Causal::edit`], and decide nothing themselves.

use core::borrow::Borrow;
use core::hash::Hash;

use crate::value::{Element, IntoElement};
use crate::{Causal, Delta, LwwRegister, MvRegister, OrSet, Timestamp, Writer};

impl<T: Element> Causal<OrSet<T>> {
    /// Inserts an element, and returns the delta. This wins over every concurrent removal.
    ///
    /// ```
    /// use crdt_core::textbook::*;
    ///
    /// let mut me = Writer::random();
    /// let (mut here, mut there) = (OrSet::<String>::new(), OrSet::new());
    /// there.merge(here.insert(&mut me, "tea"));
    /// assert!(there.contains("tea"));
    /// there.merge(here.remove(&mut me, "tea"));
    /// assert!(there.is_empty());
    /// ```
    ///
    /// # Panics
    /// As [`edit`](Self::edit), as for an element above 512 KiB. [`try_edit`](Self::try_edit) returns an error instead.
    #[inline]
    pub fn insert(&mut self, writer: &mut Writer, element: impl IntoElement<T>) -> Delta<OrSet<T>> {
        self.edit(writer, |set| set.insert(element)).0
    }

    /// Removes an element, and returns the delta. A concurrent insert wins over this.
    #[inline]
    pub fn remove<Q>(&mut self, writer: &mut Writer, element: &Q) -> Delta<OrSet<T>>
    where
        T: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.edit(writer, |set| set.remove(element)).0
    }

    /// Removes the elements for which `keeps` returns false, and returns the delta.
    pub fn retain(&mut self, writer: &mut Writer, keeps: impl FnMut(&T) -> bool) -> Delta<OrSet<T>> {
        self.edit(writer, |set| set.retain(keeps)).0
    }

    /// Removes all elements that this replica has seen, and returns the delta.
    pub fn clear(&mut self, writer: &mut Writer) -> Delta<OrSet<T>> {
        self.edit(writer, |set| set.clear()).0
    }
}

impl<T: Element> Causal<MvRegister<T>> {
    /// Writes a value, which replaces all values that this replica has seen. Returns the delta.
    ///
    /// # Panics
    /// As [`edit`](Self::edit), as for a value above 512 KiB. [`try_edit`](Self::try_edit) returns an error instead.
    #[inline]
    pub fn write(&mut self, writer: &mut Writer, value: impl IntoElement<T>) -> Delta<MvRegister<T>> {
        self.edit(writer, |register| register.write(value)).0
    }

    /// Removes all values that this replica has seen, and returns the delta.
    pub fn clear(&mut self, writer: &mut Writer) -> Delta<MvRegister<T>> {
        self.edit(writer, |register| register.clear()).0
    }
}

impl<T: Element> Causal<LwwRegister<T>> {
    /// Writes a value at a time, as [`LwwRegister::write`] does. Returns the delta.
    ///
    /// # Panics
    /// As [`edit`](Self::edit), as for a value above 512 KiB. [`try_edit`](Self::try_edit) returns an error instead.
    pub fn write(&mut self, writer: &mut Writer, now: Timestamp, value: impl IntoElement<T>) -> Delta<LwwRegister<T>> {
        let stamp = writer.stamp(now, now);
        self.edit(writer, |register| register.write(stamp, value)).0
    }
}

impl<T: Element> LwwRegister<T> {
    /// Writes a value at a time, and returns the delta.
    ///
    /// The write wins over the one that the register has, and over the writer's last one in the same millisecond. Its
    /// timestamp is raised as far as that takes.
    ///
    /// ```
    /// use crdt_core::textbook::*;
    ///
    /// let mut me = Writer::random();
    /// let (mut here, mut there) = (LwwRegister::<String>::new(), LwwRegister::new());
    /// here.write(&mut me, Timestamp::now(), "Notes");
    /// there.merge(here.write(&mut me, Timestamp::now(), "Ideas"));
    /// assert_eq!(there.get().unwrap(), "Ideas");
    /// ```
    ///
    /// # Panics
    /// As [`write_alone`](Self::write_alone).
    #[inline]
    pub fn write(&mut self, writer: &mut Writer, now: Timestamp, value: impl IntoElement<T>) -> Self {
        let past_present = self.stamp().map_or_default(|present| present.after(1));
        self.write_alone(writer.stamp(now, past_present), writer.id(), value)
    }
}
