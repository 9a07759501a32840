//! All integration tests in one binary.
#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::too_many_lines,
    reason = "a test that cannot go on panics, in its helpers as well; a long one tells one story"
)]

mod actions;
mod actions_aurora;
mod adversary;
mod answers;
mod aurora_admin;
mod aurora_client;
mod aurora_tls;
mod backup_cli;
mod by_person;
mod command_line;
mod drills;
mod e2e;
mod etcd;
mod existing_hosts;
mod firewall;
mod flags;
mod fuzz_corpus;
mod guide;
mod hostile;
mod hosts;
mod impact_cli;
mod inventory;
mod journal;
mod journal_copies;
mod journal_gone;
mod locks;
mod log_causes;
mod log_cli;
mod log_fits;
mod log_handed_over;
mod log_scan_cli;
mod log_sites;
mod machines;
mod master_unknown;
mod mesos_client;
mod mirror;
mod own_procedures;
mod own_scripts;
mod own_stops;
mod plain;
mod practice;
mod practice_recorded;
mod practice_returning;
mod practice_system;
mod preflight;
mod put_back;
mod recorded_sessions;
mod released;
mod released_files;
mod released_sessions;
mod replay;
mod replog_disk;
mod replog_store;
mod report;
mod report_since;
mod runbook;
mod runbook_definitions;
mod runbook_includes;
mod runbook_reference;
mod runbook_templates;
mod safety_table;
mod schemas;
mod screen;
mod secrets;
mod services;
mod session;
mod shells;
mod short_runbooks;
mod ssh;
mod terminal;
mod tidy;
mod typed;
mod unmark;
mod wizard;

mod wizard_table;
mod zk;
