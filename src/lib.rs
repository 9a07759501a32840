//! Firstlight recovers Apache Aurora and etcd clusters, step by step, in a terminal.
//!
//! This page is for maintainers. Firstlight offers no Rust API to other programs: this library serves only the
//! `firstlight` program and its tests, and any item can change in any release. Other programs run the `firstlight`
//! command and read its JSON output.
//!
//! A **session** runs one procedure, which a YAML file (a **runbook**) describes. Everything that happens in a session
//! is an **event** in its **journal** on disk, and the session's state is computed from these events. A pure function
//! **decides** which events and effects follow from a command. The **engine** first writes the events, and then runs
//! the effects. The wizard and the other views read the state and send commands.
//!
//! ```text
//!  keys, typed lines, answers file ──▶ Command ◀───────────────────────────────┐
//!                                        │                                     │
//!                 decide(State, Stamp, Command) ──▶ Refusal (a reason)         │
//!                                        │                                     │
//!                         events, next State, effects                          │
//!                                        ▼                                     │
//!  Engine  1 writes and syncs the events (journal)                             │
//!          2 publishes the next State ──▶ wizard, line mode, headless driver   │
//!          3 before a change, waits until a host has a copy of the journal     │
//!          4 starts the effects: Executor ──▶ kind ──▶ Host ──▶ result ────────┘
//!                                                └──▶ live output ──▶ wizard
//! ```
//!
//! # Rules
//!
//! 1. [`session`] has no clock, randomness, async code, I/O, paths or environment variables. Each command brings the
//!    time, and ids are counted.
//! 2. `State::apply` is the only function that changes the state. `decide`, a resume, a replay and the tests all
//!    use it. A resume only adds `Command::Resume`.
//! 3. An effect starts only after its `AttemptStarted` is on disk. If it changes something, a host of the cluster must
//!    have the record too, so that another machine can resume the session, unless no host can write a copy at all.
//!    An action of `on_pause` on this machine needs no copy. Nothing starts once someone is known to have taken over.
//!    Later steps wait until its `AttemptFinished` is on disk. If the journal cannot be written, the session stops. A
//!    failed sync is not repeated.
//! 4. An attempt without a result is *in doubt*: it neither failed nor succeeded, unless its host kept the result. A
//!    check decides, or else the engineer. Firstlight repeats the attempt without asking only if the runbook declares
//!    it idempotent. No host begins the same attempt twice. A step with `best_effort` only warns, and goes on.
//! 5. A gate passes on results that are recent enough. Right before an action, the code that runs it checks again what
//!    the action relies on: its guard. Conditions that the host can check itself are part of the command that makes the
//!    change.
//! 6. "Unknown" is a result of its own. It never counts as good or bad. A person can waive an unknown guard, but not one
//!    that fails. A runbook can let a check pass without a result (`may_be_unknown`); its outputs then say "unknown".
//!    The exception is a step's `unless`: see `runbook::need`, which alone decides whether a step runs.
//! 7. Views (the wizard, line mode and answers files) never change the session's state, and the state does not know the views. The code
//!    that blocks a step also writes the reason, and views show it unchanged.
//! 8. Live output may lose lines. It is never an event, and no gate depends on it. The full output of each attempt is
//!    in a file.
//! 9. Data from hosts is not trusted. It is limited before it is read into memory, and cleaned only where it is shown. A
//!    cleaned line has its own type (`ShownLine`), which cannot be an output.
//!    An action gets a value as it was written or printed, or is refused (`runbook::value`).
//! 10. Secrets are never part of a command, an event or the state. Texts contain a placeholder instead. The code that runs an action
//!     inserts the secret, only into the environment or an HTTP request. The same holds for a result that contains one.
//!     Only the command for a person's block can have a typed password, which its event has not.
//! 11. [`session`], [`engine`], [`hosts`] and [`ui`] know no procedure, no system and no kind of action by name.
//!     Procedures are runbooks. Kinds are in [`actions`] and in each system's package, and tell the session what they do through `Spec`. The
//!     one exception is `possible`: it is part of the runbook language, and the session fills it in. Each system words
//!     its own losses (`Loss`). `session::shared_outputs` has the outputs that count by their name in any runbook.
//! 12. `State::outdated` is the only function that decides whether the result of an earlier step is still valid.
//! 13. Decoders are pure functions over bytes. They return errors and never panic, and they check every length before
//!     they allocate memory for it.
//! 14. Code decides on typed facts, such as a failure's `Cause`, and never on Firstlight's own sentences. A kind's outputs
//!     are a type (`outputs!`) for writing, for reading and for `lint`. Raw JSON is for templates, users' commands and
//!     the formats of other programs.
//! 15. `State::question` says what a person answers next, and `State::problem` what blocks a step. Views only present them.
//! 16. A change has happened, has not, or may have (`Happened`). Safety rules treat "may have" as done, and no text does.
//!     Every summary lays out one account, `StatusReport`.
//! 17. Stored data has one door: `session::Upgrader` turns a journal's JSON into today's events, in memory, so no view and
//!     no report knows which release wrote a record. A stored runbook is read, and not checked again. A key or a kind can be
//!     retired (`runbook::retired`): its journals still open, and a session that needs it is not resumed.
//! 18. A view says what is true now only from `session::Picture`, and otherwise gives the time. Front ends fill the picture
//!     with `Command::Saw`. It allows no step: at most it repeats the checks behind a waiting page, or asks about a dead host.
//!
//! # Words in the code
//!
//! | word | meaning |
//! |---|---|
//! | row | one host of a step, with its state |
//! | attempt | one run of an action on one host. It has a number, and is on disk before it begins |
//! | check | a question about the cluster that changes nothing. It passes (`Finding::Holds`), fails or is unknown |
//! | gate | a check that must pass before a row is done |
//! | guard | a check right before an action. If it does not pass, the action does not run |
//! | waive | continue without a check whose result is unknown, with a phrase and a reason |
//! | problem, remedy | what blocks the current step, and an answer to it |
//! | side action | an action that a person chooses beside the steps. It has no undo |
//! | look | a step that the session adds to a roll, to check the other hosts |
//! | picture, sighting | what the cluster and its hosts were last seen to do, and one look that adds to it |
//! | recheck | running the gates of earlier steps again, to find results that are outdated |
//! | precondition | the part of a guard that the host checks itself, in the command that makes the change |
//! | register | the name of a step's results. Later steps use them as `outputs.NAME` |
//! | in doubt | an attempt whose result nobody saw |
//! | drift | a recheck that no longer passes, for example after a resume |
//! | inverse | the action that undoes another one. It is known before that one begins |
//! | abandon | abort the session and undo its changes |
//! | excluded | a host that does not take part in the session. The journal and the runbooks say `left_out` |
//! | detached program | a program that its host keeps running, with its output, if the connection breaks |
//! | start block | keeps a service manager or a colleague from starting a scheduler by accident. Runbooks say `hold` |
//! | session lock | a directory on each host that keeps other sessions out, with a copy of the journal. Options say `mark` |
//! | prepared | a scheduler that is isolated from the Mesos master by its flags, so that it kills no tasks |
//! | staged | a backup that the leader has loaded into memory, but not committed |
//! | limit | the most that an answers file accepts, such as a number of kills. It replaces a phrase with a number |
//! | survivor | the last good copy of the replicated log |
//! | point | a place in a runbook for a team's own steps. Those of `on_pause` are in no phase, and run after the session was left |
//! | sweep | Aurora's first implicit reconciliation after a restore. It kills running tasks that Aurora does not know |
//!
//! Some events, YAML keys and JSON members are stored or documented under other words than the code uses, such as `seen`
//! for a message, `look` for a check and `mend` for advice.
//!
//! # Packages and folders
//!
//! A package's `Cargo.toml` names the packages that it can use, so the compiler keeps the generic ones from using a system.
//!
//! ```text
//! generic   text ◀── runbook ◀── session ◀── engine ◀── ui ◀──── driver      an arrow points to a package that is used;
//!                                   ▲           ▲                  │         it may also use those behind it
//!                                 hosts ◀─── actions ◀─────────────┘
//!                                   ▲           ▲
//! Aurora    formats ◀── logs ◀── practice     kinds ──▶ logs
//! etcd      formats ◀───────────────────────── kinds
//! ```
//!
//! | folder in `src` | contents | I/O |
//! |---|---|---|
//! | [`text`] | text for people, values with a unit, tables to search, digests | no |
//! | [`runbook`] | reads and checks runbooks and inventories: texts, lint, plan, and the interface of a kind | no |
//! | [`session`] | commands, events, effects, state, decisions, gates, causes, problems and their answers | no |
//! | [`engine`] | the main loop, clocks, observers, and the journal on disk | journal |
//! | [`hosts`] | access to machines: programs, files, processes | yes |
//! | [`actions`] | the general kinds of actions and checks, and the code that runs and predicts every kind | yes |
//! | [`ui`] | the wizard, and the report in Markdown, HTML and JSON | terminal |
//! | [`driver`] | opens, locks and takes over a session, and connects the wizard, line mode or an answers file | yes |
//! | `aurora/formats` ([`aurora`]) | Thrift, backups, log entries, flags, the Mesos master's state, predictions | no |
//! | `aurora/logs` ([`logs`]) | LevelDB, the replicated log and its verdict, the schedulers' log files | no |
//! | `aurora/kinds` ([`aurora_kinds`]) | Aurora's actions and checks, and its clients | yes |
//! | `aurora/practice` ([`practice`]) | the practice cluster: schedulers, master, damage | yes |
//! | `etcd/formats` ([`etcd_formats`]) | snapshots, their differences and origin, the diagnosis of the members | no |
//! | `etcd/kinds` ([`etcd_kinds`]) | etcd's actions and checks, and the scripts that they run on hosts | yes |
//!
//! The program itself has these modules:
//!
//! | folder in `src` | contents |
//! |---|---|
//! | [`cli`] | from arguments to exit code |
//! | `system.rs`, `systems.rs` | what a system adds to `cli`, and the lists of systems. Only `cli` uses the lists, and passes them on as arguments |
//! | `practice_clusters` | the life cycle of every practice cluster, those that consist of scripts, and the isolation of a team's |
//! | [`discover`], [`doctor`] | the general parts of these commands. Each declares the trait that it needs from a system |
//! | [`drills`] | observes sessions through `driver::Hooks`; the driver does not know it |
//! | `aurora/commands` ([`aurora_commands`]), [`etcd`] | each system's commands, practice cluster and drills, and its implementations of those traits |
//!
//! `tests/it/project/tidy.rs` checks the rules that the compiler cannot check, such as the order of these modules.
//!
//! # Unusual decisions, and their reasons
//!
//! - *A kind is one value in three roles.* The action as the author wrote it, the same action with its texts rendered,
//!   and the inverse that undoes it have the same type. The journal therefore contains exactly what ran, and the complete undo
//!   is known before the action begins.
//! - *The kinds are registered at link time.* `runbook` and `session` read kinds from YAML and from journals, but must
//!   not depend on the code that runs them. Each package with kinds therefore registers its list, and a `Kind` is a
//!   trait object. A list that is passed in would have to reach every `Deserialize` of a runbook or an event.
//!   Only `command`, `possible` and `undo` have their fields in `runbook`, because they are part of its language.
//!   The shipped runbooks are registered in the same way, by the package whose kinds they use.
//! - *The general kind `port` can check a Mesos master's address.* The manual documents it there, and a kind has one package.
//! - *This machine reads without a shell.* All hosts make changes with the same scripts, over ssh or in a local `sh`.
//!   `LocalHost` adds direct reads of files and processes, because a session makes hundreds of them, and direct starts
//!   of programs, which must end if Firstlight is killed. One contract test covers both.
//! - *A block runs on a terminal of Firstlight's own.* Firstlight types each command into it, and passes the person's keys
//!   on. So the text is on no command line, the shell's variables come back without a file, and Firstlight knows
//!   whether a person has typed into a program.
//! - *Tunnels belong to the process.* Every client of a system would otherwise need the hosts, only to pass them on.
//!   `hosts::network` knows each `Hosts` for as long as it exists.
//! - *Schemas are files.* The program checks runbooks against the schemas in `assets`, and a test generates those from
//!   the types. The binary then needs no code that generates them.
//! - *The age of a result is not on disk.* If a check finds the same as before, only its time in memory changes, and
//!   nothing is written. After a crash, results seem older than they are. This is safe.
//! - *The last phase has three uses.* A phase with `always` runs after success, after an early end and after an abort.
//!   It undoes exactly what this session changed.
//! - *The gates of a row pass together.* All must pass at one moment, with results that are recent enough. A gate that
//!   passed some time ago does not count.

#[macro_use]
extern crate driver;

#[path = "aurora/commands/mod.rs"]
pub mod aurora_commands;
mod backup_args;
pub mod cli;
pub mod discover;
pub mod doctor;
pub mod drills;
pub mod etcd;
mod practice_clusters;
mod system;
mod systems;
