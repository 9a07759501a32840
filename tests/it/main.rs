//! All integration tests in one binary. Most folders test the folder of `src` with the same name.
#![expect(clippy::too_many_lines, reason = "a long test tells one story")]

mod actions;
mod adversary;
mod aurora;
mod cli;
mod driver;
mod e2e;
mod engine;
mod etcd;
mod generated;
mod hosts;
mod machines;
mod practice;
mod project;
mod released;
mod runbook;
mod screen;
mod session;
mod typed;
mod ui;

/// The program under test. `tests/run` names a build of it that starts faster.
fn binary() -> &'static str {
    static NAMED: std::sync::LazyLock<Option<String>> =
        std::sync::LazyLock::new(|| std::env::var("FIRSTLIGHT_TEST_PROGRAM").ok());
    NAMED.as_deref().unwrap_or(env!("CARGO_BIN_EXE_firstlight"))
}

/// The cases of a simulation that tries every one. The quick run takes only a sample.
fn sample<T>(cases: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    cases.step_by(std::env::var("FIRSTLIGHT_EVERY").map_or(1, |text| text.parse().unwrap()))
}

/// An address that refuses every connection. Its port stays taken, because a server of another test could get a free one.
fn closed_address() -> std::net::SocketAddr {
    let socket = Box::leak(Box::new(tokio::net::TcpSocket::new_v4().unwrap()));
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    socket.local_addr().unwrap()
}

/// Closes a port at once. After a `drop`, a child that another test is just starting can still hold it open.
fn stop_listening(listener: &std::net::TcpListener) {
    rustix::net::shutdown(listener, rustix::net::Shutdown::Both).unwrap();
}
