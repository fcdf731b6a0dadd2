//! The numbers that cross the interface. The test below writes `npm/src/ffi/tables.ts` from them.

/// Declares enums whose numbers TypeScript knows under the same names.
macro_rules! tables {
    ($(#[doc = $doc:literal] $name:ident { $($(#[doc = $note:literal])? $variant:ident = $number:literal,)+ })+) => {
        $(
            #[doc = $doc]
            #[derive(Clone, Copy, PartialEq, Eq, Debug)]
            #[repr(u8)]
            pub(crate) enum $name {
                $($(#[doc = $note])? $variant = $number,)+
            }

            impl $name {
                #[allow(dead_code, reason = "some tables only leave the wasm")]
                pub(crate) fn of(number: u32) -> Option<Self> {
                    match number {
                        $($number => Some(Self::$variant),)+
                        _ => None,
                    }
                }
            }
        )+

        #[cfg(test)]
        const TYPESCRIPT: &str = concat!(
            "// Generated from `crdt-wasm/src/tables.rs`: `WRITE_TABLES=1 cargo test -p crdt-wasm tables`.\n",
            $(
                "\n/**", $doc, " */\nexport const enum ", stringify!($name), " {\n",
                $($("  /**", $note, " */\n",)? "  ", stringify!($variant), " = ", $number, ",\n",)+
                "}\n",
            )+
        );
    };
}

tables! {
    /// What `write_at` or `overwrite_json` has done.
    Overwritten {
        /// The register was not overwritten in place.
        No = 0,
        /// A reader sees the same value as before.
        Unchanged = 1,
        Changed = 2,
    }

    /// Why a call was refused. `npm/src/base/errors.ts` adds the codes that only JavaScript gives.
    Code {
        Disposed = 2,
        BadBytes = 5,
        UnsupportedFormat = 6,
        TooLarge = 7,
        BadValue = 8,
        OutOfRange = 9,
        Schema = 10,
        WrongDocument = 11,
        AsyncEdit = 12,
        Unavailable = 14,
        Storage = 16,
        Unauthorized = 17,
    }

    /// An item in the answer of `poll`.
    Output {
        Transmit = 1,
        Persist = 2,
        Delta = 3,
        Changed = 4,
        Event = 5,
        Withdraw = 6,
        LeftOut = 7,
    }

    /// An event of a document.
    Happened {
        Durable = 1,
        PeerOpened = 2,
        PeerHas = 3,
        Stable = 4,
        Repaired = 5,
        IdentityLost = 6,
        Equivocation = 7,
        Diverged = 8,
        Skewed = 9,
        Incompatible = 10,
        BadFrame = 11,
        Close = 12,
        Dormant = 13,
        Retired = 14,
        IdsWanted = 15,
        Lent = 16,
        StoreFailed = 17,
        Gossip = 18,
        TooLarge = 19,
        NotLent = 20,
        ReadOnly = 21,
        Answered = 22,
        Reissued = 23,
        Contested = 24,
        AsksForReaders = 25,
        Conflicts = 26,
        Progress = 40,
        OverQuota = 41,
    }

    /// The flags of `open`.
    OpenFlag {
        /// A tab that never counts for stability.
        Tab = 1,
        /// Nothing is stored, and everything counts as durable.
        Memory = 2,
        /// Deltas are wanted.
        Deltas = 4,
        /// It hands out the rights of its former ids.
        Heir = 8,
    }

    /// Whom `acknowledge` waits for, negated. A positive number is one of peers.
    Acker {
        Active = 0,
        Majority = 1,
        All = 2,
    }

    /// Why the other end of a link does not fit.
    Misfit {
        Version = 0,
        Schema = 1,
        Mode = 2,
        IdInUse = 3,
        RetiredId = 4,
        Other = 5,
    }

    /// A parent in a tree that is no node.
    Top {
        Root = 0,
        Bin = 1,
        Strays = 2,
        /// The id of a node follows.
        Node = 3,
    }

    /// What `link_open` opens.
    LinkType {
        Stream = 0,
        Datagram = 1,
        /// A stream to a server that asks the voters for this page.
        Server = 2,
    }

    /// Whom `ask` asks.
    Quorum {
        None = 0,
        Majority = 1,
        Linearizable = 2,
    }

    /// How a call has ended.
    End {
        Here = 0,
        NotYet = 1,
        TooOld = 2,
        NoMajority = 3,
        Acked = 4,
        Unknown = 5,
        Busy = 6,
        Closed = 7,
        Committed = 8,
        Passed = 9,
        Undecided = 10,
        Rights = 11,
        OverQuota = 12,
    }

    /// What `commit` and `poll` report of edits.
    Report {
        Places = 0,
        Changes = 1,
        Nothing = 2,
        /// Changes, but an item, node or key that comes or goes is only one, unless it is watched.
        Outlines = 3,
        /// `Changes`, but removals, undos and merges have `Outlines`, each with its `Content`.
        Contents = 4,
    }

    /// What a reader sees at a place, before or after a change.
    Observation {
        Absent = 0,
        Present = 1,
        Off = 2,
        On = 3,
        Number = 4,
        Values = 5,
        Splices = 6,
        /// A register with too many concurrent writes to list them.
        Crowded = 7,
        /// An item of a list, with its index.
        Index = 8,
        /// The data in an item, a node or a key that has come or gone.
        Content = 9,
        /// Of a rich text.
        Revision = 80,
    }

    /// A step in a path.
    StepType {
        Field = 0,
        Key = 1,
        Element = 2,
        Item = 3,
    }

    /// Whether later conflicts come as events.
    Watch {
        AsBefore = 0,
        Begin = 1,
        End = 2,
        Untyped = 3,
    }

    /// What is asked about a migration.
    MigrationQuery {
        Digest = 0,
        Need = 1,
        Writer = 2,
        Finish = 3,
        Replaced = 4,
        Missed = 5,
        Dismiss = 6,
    }

    /// A form of plain data. These follow the tags of values.
    Form {
        Absent = 10,
        List = 11,
        Map = 12,
        Same = 13,
        Foreign = 14,
        Text = 15,
        /// A list with the first ids of a packed array.
        Packed = 16,
        /// A map whose keys ascend.
        Struct = 17,
    }

    /// What `plan` is asked for.
    Wish {
        Assign = 0,
        NewItem = 1,
        SetIn = 2,
        /// Assigns with the base of a form, and finds the losses. The ids of the items that the form has created follow the base.
        Save = 3,
        /// Writes what a form's conflict reports. The base is what was shown, and the path follows it.
        Again = 4,
        MoveAgain = 5,
    }

    /// How the answer of `plan` begins, unless it is the code of a refusal.
    Planned {
        /// The entries of a plan follow.
        Entries = 0,
        /// The edits are made already. Only pairings follow.
        Written = 255,
    }

    /// An entry of a plan.
    PlanOp {
        /// Edits that `write_planned` makes, with the number of their plan.
        Run = 7,
        Foreign = 9,
        Dropped = 10,
        /// A place where the plan takes away an edit that came after the base.
        Loss = 11,
        /// The items that a save has taken the rows of a list or a tree for.
        Pairing = 12,
    }

    /// What `tree_edit` does.
    TreeAction {
        Create = 0,
        Move = 1,
        Trash = 2,
        Restore = 3,
        Remove = 4,
        EmptyBin = 5,
    }

    /// What `tree_read` answers.
    TreeQuestion {
        Count = 0,
        Children = 1,
        Place = 3,
        Top = 4,
    }

    /// What `rich_edit` does. Each action on columns follows that on rows.
    RichAction {
        Splice = 0,
        Mark = 1,
        ExpandingMark = 2,
        Block = 3,
        Embed = 4,
        Flow = 5,
        Table = 6,
        InsertRows = 8,
        InsertColumns = 9,
        RemoveRows = 10,
        RemoveColumns = 11,
        Rewrite = 12,
        Renewed = 13,
        FromNext = 14,
        Original = 15,
        FromFirst = 16,
    }

    /// What `rich_read` answers.
    RichQuestion {
        Length = 0,
        Passage = 1,
        Changes = 2,
        Table = 3,
        FilledTables = 4,
        Attrs = 5,
        Anchor = 6,
        Resolve = 7,
        Text = 8,
        IsWriterDerived = 9,
    }
}

#[cfg(test)]
mod tests {
    use super::TYPESCRIPT;

    #[test]
    fn typescript_has_the_same_tables() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/npm/src/ffi/tables.ts");
        if std::env::var_os("WRITE_TABLES").is_some() {
            std::fs::write(path, TYPESCRIPT).unwrap();
        }
        let written = std::fs::read_to_string(path).unwrap().replace("\r\n", "\n");
        assert!(written == TYPESCRIPT, "{path} is stale: run this test with WRITE_TABLES=1");
    }
}
