//! Tests of the wizard: what is drawn, what keys do, and the terminal itself on a pty.

// Links the kinds that the runbooks of these tests use.
use aurora_kinds as _;

mod by_hand;
mod decisions;
mod excluded_entries;
mod fixture;
mod instructions;
mod keys;
mod mouse;
mod pane;
mod pty;
mod screens;
mod secrets;
mod small_screen;
mod tables;
mod units;
