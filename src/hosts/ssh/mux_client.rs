//! Opens a session over a shared ssh connection, with the protocol of ssh's own clients (`PROTOCOL.mux` of
//! OpenSSH, version 4).
//!
//! Starting an ssh client for each script would be more expensive than most scripts. The process that holds the
//! connection receives the ends of three pipes. Closing the socket ends the session. The caller sets time
//! limits and retries.

use std::{
    io::{self, ErrorKind, IoSlice},
    mem::MaybeUninit,
    os::fd::{AsFd as _, OwnedFd},
};

use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, Interest, copy},
    net::{UnixStream, unix::pipe},
};

const VERSION: u32 = 4;
const HELLO: u32 = 1;
const NEW_SESSION: u32 = 0x1000_0002;
const NEW_FORWARD: u32 = 0x1000_0008;
const DENIED: u32 = 0x8000_0002;
const FAILURE: u32 = 0x8000_0003;
const EXIT: u32 = 0x8000_0004;
const OPENED: u32 = 0x8000_0006;
/// No input character has a special meaning.
const NO_ESCAPE: u32 = u32::MAX;
/// Maximum size of an answer; the longest contains a reason.
const ANSWER_BYTES_MAX: usize = 64 * 1024;

/// How a session ended.
#[derive(Debug)]
pub enum SessionEnd {
    /// The host reported this exit code.
    Exited(i32),
    /// The command never reached the host.
    Refused(String),
    /// Nothing was reported.
    Disconnected,
}

/// Runs a command with these pipe ends as input, output and error. If the session was not opened, nothing was
/// read from them, and they can be used for another attempt.
pub async fn run(
    master: UnixStream,
    command: &str,
    pipes: &mut Option<[OwnedFd; 3]>,
) -> SessionEnd {
    let mut is_requested = false;
    match run_protocol(master, command, pipes, &mut is_requested).await {
        Ok(session_end) => session_end,
        Err(_) if is_requested => {
            *pipes = None;
            SessionEnd::Disconnected
        }
        Err(error) => SessionEnd::Refused(error.to_string()),
    }
}

async fn run_protocol(
    mut master: UnixStream,
    command: &str,
    pipes: &mut Option<[OwnedFd; 3]>,
    is_requested: &mut bool,
) -> io::Result<SessionEnd> {
    master
        .write_all(&MuxMessage::new(HELLO).number(VERSION).into_bytes())
        .await?;
    let hello = read_message(&mut master).await?;
    if (number_at(&hello, 0), number_at(&hello, 1)) != (Some(HELLO), Some(VERSION)) {
        *pipes = None;
        return Ok(SessionEnd::Refused(
            "this ssh uses another protocol for shared connections than OpenSSH since 5.4"
                .to_owned(),
        ));
    }
    *is_requested = true;
    // No terminal, X11 forwarding, agent or subsystem.
    let request = [0, 0, 0, 0, NO_ESCAPE].into_iter().fold(
        MuxMessage::new(NEW_SESSION).number(0).text(""),
        MuxMessage::number,
    );
    master
        .write_all(&request.text("").text(command).into_bytes())
        .await?;
    for end in pipes.iter().flatten() {
        master
            .async_io(Interest::WRITABLE, || send_descriptor(&master, end))
            .await?;
    }
    let mut code = None;
    loop {
        let answer = match read_message(&mut master).await {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
                return Ok(code.map_or(SessionEnd::Disconnected, SessionEnd::Exited));
            }
            answer => answer?,
        };
        match number_at(&answer, 0) {
            // Our copies are closed, so that the streams end when the session ends.
            Some(OPENED) => *pipes = None,
            Some(EXIT) => code = number_at(&answer, 2).map(u32::cast_signed),
            Some(kind @ (DENIED | FAILURE)) => {
                if kind == DENIED {
                    *pipes = None;
                }
                let why =
                    String::from_utf8_lossy(answer.get(12..).unwrap_or_default()).into_owned();
                return Ok(SessionEnd::Refused(why));
            }
            _ => {}
        }
    }
}

/// Returns a stream that leads to a port, as seen from the host.
pub async fn forward(mut master: UnixStream, host: &str, port: u16) -> io::Result<UnixStream> {
    master
        .write_all(&MuxMessage::new(HELLO).number(VERSION).into_bytes())
        .await?;
    read_message(&mut master).await?;
    let request = MuxMessage::new(NEW_FORWARD)
        .number(0)
        .text("")
        .text(host)
        .number(port.into());
    master.write_all(&request.into_bytes()).await?;
    // Pipes, because ssh does not shut down one direction of a socket: the reader would never see the end.
    let ((mut input, read), (write, mut output)) = (pipe::pipe()?, pipe::pipe()?);
    for end in [read.into_blocking_fd()?, write.into_blocking_fd()?] {
        master
            .async_io(Interest::WRITABLE, || send_descriptor(&master, &end))
            .await?;
    }
    if number_at(&read_message(&mut master).await?, 0) != Some(OPENED) {
        return Err(ErrorKind::PermissionDenied.into());
    }
    let (outer, mut inner) = UnixStream::pair()?;
    tokio::spawn(async move {
        let (mut requests, mut answers) = inner.split();
        // A server may answer and close before it has read everything.
        tokio::select! { Ok(_) = copy(&mut requests, &mut input) => {}, _ = copy(&mut output, &mut answers) => {} }
        drop(master);
    });
    Ok(outer)
}

/// Sends a file descriptor, together with one byte.
fn send_descriptor(master: &UnixStream, end: &OwnedFd) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    let pipes = [end.as_fd()];
    control.push(SendAncillaryMessage::ScmRights(&pipes));
    sendmsg(
        master,
        &[IoSlice::new(&[0])],
        &mut control,
        SendFlags::NOSIGNAL,
    )?;
    Ok(())
}

async fn read_message(master: &mut UnixStream) -> io::Result<Vec<u8>> {
    let len = master.read_u32().await? as usize;
    if len > ANSWER_BYTES_MAX {
        return Err(ErrorKind::InvalidData.into());
    }
    let mut bytes = vec![0; len];
    master.read_exact(&mut bytes).await?;
    Ok(bytes)
}

/// Returns the number at this index of an answer that begins with numbers.
fn number_at(answer: &[u8], index: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*answer.get(index * 4..)?.first_chunk()?))
}

/// A message: numbers, and texts with their length in front.
struct MuxMessage(Vec<u8>);

impl MuxMessage {
    fn new(kind: u32) -> Self {
        Self(kind.to_be_bytes().to_vec())
    }

    fn number(mut self, number: u32) -> Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    fn text(self, text: &str) -> Self {
        let mut message = self.number(text.len() as u32);
        message.0.extend(text.as_bytes());
        message
    }

    /// Returns the message with its total length in front.
    fn into_bytes(self) -> Vec<u8> {
        [&(self.0.len() as u32).to_be_bytes(), self.0.as_slice()].concat()
    }
}
