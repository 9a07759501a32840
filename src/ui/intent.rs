//! The commands of the engineer, independent of the key.

/// Makes the commands and the sections of the help page that they belong to.
macro_rules! commands {
    ($($purpose:ident $title:literal: $($intent:ident)+;)+) => {
        /// A command of the engineer. The help page explains each one.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Intent {
            $($($intent),+),+
        }

        impl Intent {
            /// The section of a command.
            pub fn purpose(self) -> Purpose {
                match self {
                    $($(Self::$intent)|+ => Purpose::$purpose),+
                }
            }
        }

        /// The sections of the help page.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Purpose {
            $($purpose),+
        }

        impl Purpose {
            /// All sections in their order.
            pub const ALL: &[Self] = &[$(Self::$purpose),+];

            pub fn title(self) -> &'static str {
                match self {
                    $(Self::$purpose => $title),+
                }
            }
        }
    };
}

impl Intent {
    /// The position after this command, from a position in a list or a text; `None` if the command does not move. A
    /// page has at least one line.
    pub fn moved(self, from: usize, page: usize) -> Option<usize> {
        Some(match self {
            Self::NextItem => from.saturating_add(1),
            Self::PreviousItem => from.saturating_sub(1),
            Self::PageDown => from.saturating_add(page.max(1)),
            Self::PageUp => from.saturating_sub(page.max(1)),
            Self::Top => 0,
            Self::Bottom => usize::MAX / 2,
            _ => return None,
        })
    }
}

commands! {
    GoOn "Continue":
        Run Act Acknowledge Number Submit NextField Take;
    Understand "See more before you decide":
        Explain Evidence Preview OpenTable Output UndoList Drift;
    Trouble "Solve a problem":
        Retry ResolveDoubt Override ByHand DidByHand Skip ExcludeHost NewInventory;
    Record "Report and take notes":
        Note Brief Copy;
    Stop "Stop, go back, leave":
        Hold GoBack Abandon Leave Interrupt Close StepOut;
    Move "Move around":
        NextItem PreviousItem NextRow PreviousRow NextStep PreviousStep CurrentStep
        PageDown PageUp Top Bottom Search Follow NextMatch PreviousMatch Filter Mark
        MarkRange MarkShown Invert Unmark SortNext SortBack Group Details ColumnsRight
        ColumnsLeft;
    Screen "Screen":
        Palette Help Redraw Mouse Suspend;
}
