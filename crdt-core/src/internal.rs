//! What only the macros of this crate, crdt-sync and the npm package need. Any release may change it.

pub use crate::clock::dot::COUNTER_MAX;
pub use crate::codec::checked::Checked;
pub use crate::codec::memo::Memo;
pub use crate::codec::short::short_value;
pub use crate::collections::align::rising;
pub use crate::collections::small;
pub use crate::data::matching::sources;
pub use crate::data::outline::{Outline, ReadContent, Watched};
pub use crate::data::parent::TOPS;
pub use crate::data::snapshot::{parse_id, spell_id};
pub use crate::history::{Joins, RecordedOverwrite, Recording, Rewrite};
pub use crate::migration::{Need, OldFieldsCache};
pub use crate::plain::plan::{Loss, Pairing, Planner};
#[cfg(feature = "serde")]
pub use crate::plain::structs::{assign_rows, save_rows};
pub use crate::state::causal::report::{Report, Reporting};
pub use crate::state::causal::{EditOptions, Invalid, Moves};
pub use crate::state::edit::checkpoint::Checkpoint;
pub use crate::state::edit::draft::Draft;
pub use crate::state::edit::overwrite::Overwrite;
pub use crate::state::edit::rollback::Rollback;
pub use crate::state::patch::{Op, Patch, Sweep, Write, Writing};
pub use crate::state::rows::{Rows, Tag};
pub use crate::types::json::array::packed_id;
pub use crate::types::json::overwrite::JsonScalar;
pub use crate::types::map::or_map::MarkedEntry;
pub use crate::types::record::node::NodeEntry;
pub use crate::types::rich_text::first::Rewrite as StyleRewrite;
pub use crate::types::view::{Stored, View};
pub use crate::visibility::Sender;

// For `fields!`, which also expands in crates without `alloc`.
pub use crate::state::edit::fill::Built;
pub use crate::state::marks::KeyMark;
pub use crate::state::rows::RowReader;
pub use crate::types::counter::bounded_counter::Rights;
pub use crate::types::record::columns::{Columns, read as read_columns};
pub use crate::types::record::fields::{Field, FitField, field_name};
#[cfg(not(crdt_small))]
pub use crate::types::record::originals::{FieldName, Original, decode_field};
pub use alloc::{boxed::Box, vec::Vec};

// For `enrol_fields!`, the simulator and the tests of the laws.
#[cfg(feature = "laws")]
pub use crate::laws::{
    edit_wins::EditWinsList,
    execution::events::Execution,
    op::restore::RestoreOp,
    spec::counter::{Counting, Restoring},
    spec::map::{AddWinsMap, BothFields, CreatedKeys},
    spec::register::{EverySibling, LastWriter},
    spec::set::{AddWins, GrowOnly},
};
