//! Structs made by [`fields!`](crate::fields).

/// Makes a struct from [`fields!`](crate::fields) testable. Name its fields again: `enrol_fields!(Cart { items:
/// OrMap<String, Counter>, paid: EwFlag });`. Each field's type must be [`Enrolled`](crate::laws::Enrolled).
///
/// Its specification is that of its fields, each independent of the others.
#[doc(hidden)]
#[macro_export]
macro_rules! enrol_fields {
    ($name:ident { $($field:ident: $store:ty),+ $(,)? }) => {
        impl $crate::laws::Enrolled for $name {
            type Spec = $crate::enrol_fields!(@spec $($store),+);

            const SHARES_PATHS: bool = $(<$store as $crate::laws::Enrolled>::SHARES_PATHS)||+;

            fn perform(
                cursor: &mut <Self as $crate::dot_store::DotStore>::Cursor<'_>,
                op: &$crate::laws::StoreOp<Self>,
            ) -> ::core::result::Result<(), $crate::laws::Refused> {
                $crate::enrol_fields!(@perform cursor, op, $($field: $store),+)
            }

            fn read(&self) -> <Self::Spec as $crate::laws::spec::Specification>::Value {
                $crate::enrol_fields!(@read self, $($field),+)
            }

            fn looks_alike(one: &Self, other: &Self) -> bool {
                $(<$store as $crate::laws::Enrolled>::looks_alike(one.$field(), other.$field()))&&+
            }
        }
    };
    (@spec $store:ty) => { <$store as $crate::laws::Enrolled>::Spec };
    (@spec $store:ty, $($rest:ty),+) => {
        $crate::internal::BothFields<<$store as $crate::laws::Enrolled>::Spec, $crate::enrol_fields!(@spec $($rest),+)>
    };
    (@perform $cursor:ident, $op:ident, $field:ident: $store:ty) => {
        <$store as $crate::laws::Enrolled>::perform(&mut $cursor.$field(), $op)
    };
    (@perform $cursor:ident, $op:ident, $field:ident: $store:ty, $($rest:ident: $others:ty),+) => {
        match $op {
            $crate::laws::op::Either::First(op) => <$store as $crate::laws::Enrolled>::perform(&mut $cursor.$field(), op),
            $crate::laws::op::Either::Second(op) => $crate::enrol_fields!(@perform $cursor, op, $($rest: $others),+),
        }
    };
    (@read $self:ident, $field:ident) => { $crate::laws::Enrolled::read($self.$field()) };
    (@read $self:ident, $field:ident, $($rest:ident),+) => {
        ($crate::laws::Enrolled::read($self.$field()), $crate::enrol_fields!(@read $self, $($rest),+))
    };
}
