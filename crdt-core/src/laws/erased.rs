//! A [`Subject`] without its types. The runner works on these, so it is compiled once, and not for each subject.

use super::execution::View;
use super::law::Broken;
use super::op::{Operation, Removal};
use super::spec::Specification;
use super::subject::{OpOf, Refused, Subject};
use std::any::Any;
use std::fmt::{self, Debug};
use std::ops::{Deref, DerefMut};
use std::prelude::rust_2024::*;
use std::rc::Rc;

const ONE_SUBJECT: &str = "all values of a run are of one subject";

/// A delta or an edit.
#[derive(Clone)]
pub(super) struct Opaque(Rc<dyn AnyDebug>);

trait AnyDebug: Any + Debug {}

impl<T: Any + Debug> AnyDebug for T {}

impl Opaque {
    pub(super) fn new(value: impl Any + Debug) -> Self {
        Self(Rc::new(value))
    }

    pub(super) fn get<T: Any>(&self) -> &T {
        (&*self.0 as &dyn Any).downcast_ref().expect(ONE_SUBJECT)
    }
}

impl Debug for Opaque {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// What a reader sees, or an entry of a store: these can be compared, too.
pub(super) struct Comparable(pub(super) Opaque, fn(&Opaque, &Opaque) -> bool);

impl Comparable {
    pub(super) fn new<T: Any + Debug + PartialEq>(value: T) -> Self {
        Self(Opaque::new(value), |one, other| one.get::<T>() == other.get::<T>())
    }
}

impl PartialEq for Comparable {
    fn eq(&self, other: &Self) -> bool {
        self.1(&self.0, &other.0)
    }
}

impl Debug for Comparable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

pub(super) type Author = Box<dyn Any>;

/// The state of a replica, with all functions of its subject.
pub(super) struct State(Box<dyn AnyState>);

impl State {
    pub(super) fn new<T: Subject>(state: T::State) -> Self {
        Self(Box::new(Typed::<T>(state)))
    }

    pub(super) fn bottom<T: Subject>() -> Self {
        Self::new::<T>(T::State::default())
    }

    pub(super) fn join(&self, other: &Self) -> Self {
        let mut joined = self.clone();
        joined.merge(other);
        joined
    }

    pub(super) fn join_delta(&self, delta: &Opaque) -> Self {
        let mut joined = self.clone();
        joined.merge_delta(delta);
        joined
    }

    pub(super) fn is_below(&self, other: &Self) -> bool {
        self.join(other) == *other
    }

    fn get<T: Subject>(&self) -> &T::State {
        &(&*self.0 as &dyn Any).downcast_ref::<Typed<T>>().expect(ONE_SUBJECT).0
    }
}

impl Deref for State {
    type Target = dyn AnyState;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl DerefMut for State {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut *self.0
    }
}

impl Clone for State {
    fn clone(&self) -> Self {
        self.copy()
    }
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.equals(other)
    }
}

impl Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.shown().fmt(f)
    }
}

/// The functions of a [`Subject`] and its specification. Those that take no state can be called on any state.
pub(super) trait AnyState: Any {
    fn copy(&self) -> State;
    fn equals(&self, other: &State) -> bool;
    fn shown(&self) -> &dyn Debug;
    fn author(&self, number: usize) -> Author;
    fn branch(&self, author: &Author) -> Author;
    fn edit(&mut self, author: &mut Author, op: &Opaque) -> Result<Opaque, Refused>;
    fn merge(&mut self, other: &State) -> bool;
    fn merge_delta(&mut self, delta: &Opaque) -> bool;
    fn group(&self, deltas: &mut dyn Iterator<Item = &Opaque>) -> Option<Opaque>;
    fn value(&self) -> Comparable;
    fn encode(&self) -> Vec<u8>;
    fn reencoded(&self) -> Result<State, Broken>;
    fn reencode_delta(&self, delta: &Opaque) -> Result<Opaque, String>;
    fn since(&self, receiver: &State) -> Option<Opaque>;
    fn difference(&self, receiver: &State) -> Option<Opaque>;
    fn check_edit(&self, delta: &Opaque, after: &State) -> Result<(), Broken>;
    fn check_failed_edit(&self, op: &Opaque) -> Result<(), Broken>;
    fn check_merge(&self, delta: &Opaque, after: &State) -> Result<(), Broken>;
    fn check_state(&self) -> Result<(), Broken>;
    fn check_parts(&self) -> Result<(), Broken>;
    fn check_pair(&self, other: &State) -> Result<(), Broken>;
    fn removal(&self, op: &Opaque) -> Removal;
    fn specified(&self, view: &View<'_, Opaque>) -> Comparable;
    fn refuses(&self, view: &View<'_, Opaque>, writer: usize, op: &Opaque) -> bool;
}

struct Typed<T: Subject>(T::State);

impl<T: Subject> AnyState for Typed<T> {
    fn copy(&self) -> State {
        State::new::<T>(self.0.clone())
    }

    fn equals(&self, other: &State) -> bool {
        self.0 == *other.get::<T>()
    }

    fn shown(&self) -> &dyn Debug {
        &self.0
    }

    fn author(&self, number: usize) -> Author {
        Box::new(T::author(number))
    }

    fn branch(&self, author: &Author) -> Author {
        Box::new(T::branch(author.downcast_ref().expect(ONE_SUBJECT)))
    }

    fn edit(&mut self, author: &mut Author, op: &Opaque) -> Result<Opaque, Refused> {
        T::edit(&mut self.0, author.downcast_mut().expect(ONE_SUBJECT), op.get()).map(Opaque::new)
    }

    fn merge(&mut self, other: &State) -> bool {
        T::merge(&mut self.0, other.get::<T>())
    }

    fn merge_delta(&mut self, delta: &Opaque) -> bool {
        T::merge_delta(&mut self.0, delta.get())
    }

    fn group(&self, deltas: &mut dyn Iterator<Item = &Opaque>) -> Option<Opaque> {
        let mut group = deltas.next()?.get::<T::Delta>().clone();
        for delta in deltas {
            T::group(&mut group, delta.get());
        }
        Some(Opaque::new(group))
    }

    fn value(&self) -> Comparable {
        Comparable::new(T::value(&self.0))
    }

    fn encode(&self) -> Vec<u8> {
        T::encode(&self.0)
    }

    fn reencoded(&self) -> Result<State, Broken> {
        super::subject::reencoded::<T>(&self.0).map(State::new::<T>)
    }

    fn reencode_delta(&self, delta: &Opaque) -> Result<Opaque, String> {
        T::reencode_delta(delta.get()).map(Opaque::new)
    }

    fn since(&self, receiver: &State) -> Option<Opaque> {
        T::since(&self.0, receiver.get::<T>()).map(Opaque::new)
    }

    fn difference(&self, receiver: &State) -> Option<Opaque> {
        T::difference(&self.0, receiver.get::<T>()).map(Opaque::new)
    }

    fn check_edit(&self, delta: &Opaque, after: &State) -> Result<(), Broken> {
        T::check_edit(&self.0, delta.get(), after.get::<T>())
    }

    fn check_failed_edit(&self, op: &Opaque) -> Result<(), Broken> {
        T::check_failed_edit(&self.0, op.get())
    }

    fn check_merge(&self, delta: &Opaque, after: &State) -> Result<(), Broken> {
        T::check_merge(&self.0, delta.get(), after.get::<T>())
    }

    fn check_state(&self) -> Result<(), Broken> {
        T::check_state(&self.0)
    }

    fn check_parts(&self) -> Result<(), Broken> {
        T::check_parts(&self.0)
    }

    fn check_pair(&self, other: &State) -> Result<(), Broken> {
        T::check_pair(&self.0, other.get::<T>())
    }

    fn removal(&self, op: &Opaque) -> Removal {
        op.get::<OpOf<T>>().removal()
    }

    fn specified(&self, view: &View<'_, Opaque>) -> Comparable {
        Comparable::new(T::Spec::value(&typed(view)))
    }

    fn refuses(&self, view: &View<'_, Opaque>, writer: usize, op: &Opaque) -> bool {
        T::Spec::refuses(&typed(view), writer, op.get())
    }
}

fn typed<'a, Op: Any>(view: &View<'a, Opaque>) -> View<'a, Op> {
    view.project(|op| Some(op.get()))
}
