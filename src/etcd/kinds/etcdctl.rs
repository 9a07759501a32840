//! Calls a member with the `etcdctl` on its own host, which has the certificates and the password.

use std::collections::BTreeMap;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde::{Deserialize, de::DeserializeOwned};

use crate::member_host::MemberHost;
use actions::{prelude::*, program::message_lines};
use etcd_formats::{
    database::{Database, KeyVersion, key_name, value_crc},
    kubernetes,
    member::{DataHash, ListedMember},
};
use hosts::ProgramEnd;

const SCRIPT: &str = include_str!("scripts/etcdctl.sh");
pub const QUICK_SECONDS: u64 = 3;
/// For calls that read many keys.
const SLOW_SECONDS: u64 = 30;
/// etcd loads the values of a page, although it does not send them.
pub const PAGE_KEYS: usize = 5_000;
/// The exit code of `timeout`.
const TIMED_OUT: i32 = 124;
const LOGIN_NEEDED: &str = "etcd requires a user name: write USER:PASSWORD to a file on this host, and set login_file in the inventory to its path";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    Login,
    Expired,
    Certificate,
    /// etcd gives no reason if it rejects a certificate.
    Closed,
    NoSpace,
    NoAnswer,
    Host,
    Other,
}

/// etcdctl has one exit code for all of them. The first match counts.
const REFUSALS: [(Refusal, &[&str]); 6] = [
    (
        Refusal::Login,
        &[
            "user name is empty",
            "permission denied",
            "invalid auth token",
            "authentication failed",
        ],
    ),
    (
        Refusal::Expired,
        &["certificate has expired", "expired certificate"],
    ),
    (Refusal::Certificate, &["x509: ", "tls: "]),
    (
        Refusal::Closed,
        &["closed", "closing", "broken pipe", "reset by peer"],
    ),
    (Refusal::NoSpace, &["space exceeded"]),
    (
        Refusal::NoAnswer,
        &[
            "deadline exceeded",
            "refused",
            "navailable",
            "no leader",
            "timed out",
            "no route",
        ],
    ),
];

pub struct CallError {
    pub refusal: Refusal,
    pub message: String,
}

impl From<CallError> for String {
    fn from(error: CallError) -> Self {
        error.message
    }
}

impl From<CallError> for ActionError {
    fn from(error: CallError) -> Self {
        match error.refusal {
            Refusal::Host => Self::InDoubt(error.message),
            _ => Self::Failed(error.message),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Header {
    pub cluster_id: u64,
    pub member_id: u64,
    pub revision: u64,
}

/// The members of all answers that Firstlight reads. etcd leaves out those that are 0 or empty.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Reply {
    pub header: Header,
    pub version: String,
    pub leader: u64,
    pub errors: Vec<String>,
    #[serde(rename = "isLearner")]
    pub is_learner: bool,
    members: Vec<ListedMember>,
    count: u64,
    more: bool,
    kvs: Vec<KeyValue>,
    hash: u64,
    compact_revision: i64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct KeyValue {
    key: String,
    value: String,
    mod_revision: u64,
}

#[derive(Deserialize)]
struct EndpointReply {
    #[serde(rename = "Status", alias = "HashKV")]
    reply: Reply,
}

fn decode(text: &str) -> Vec<u8> {
    BASE64_STANDARD.decode(text).unwrap_or_default()
}

impl MemberHost<'_> {
    async fn call_at(
        &self,
        url: &str,
        logs_in: bool,
        seconds: u64,
        args: &[&str],
    ) -> Result<Vec<u8>, CallError> {
        // A member can have several addresses.
        let url = url.split(',').next().unwrap_or(url);
        let first = [
            if logs_in { "login" } else { "anonymous" },
            &seconds.to_string(),
            "--endpoints",
            url,
            "-w",
            "json",
        ];
        let ran = self.exec(SCRIPT, &[&first, args].concat()).await;
        let ran = ran.map_err(|error| CallError {
            refusal: Refusal::Host,
            message: error.to_string(),
        })?;
        if ran.end == ProgramEnd::Exited(0) {
            return Ok(ran.stdout);
        }
        // Its standard output can have a value.
        let lines = message_lines(&hosts::RunResult {
            stdout: Vec::new(),
            ..ran
        });
        let all = lines.join("\n");
        let known = REFUSALS.iter().find_map(|(refusal, signs)| {
            Some((
                *refusal,
                all.split_at(signs.iter().find_map(|sign| all.find(sign))?)
                    .1,
            ))
        });
        let last = lines
            .iter()
            .rfind(|line| !line.is_empty() && !line.starts_with('{'));
        let last = last.map_or("no answer in time", |line| {
            line.trim_start_matches("Error: ")
        });
        let (refusal, message) = match known {
            Some((Refusal::Login, _)) if self.var("login_file").is_empty() => {
                (Refusal::Login, LOGIN_NEEDED.to_owned())
            }
            Some((Refusal::Login, _)) => (
                Refusal::Login,
                format!("{}: {last}", self.var("login_file")),
            ),
            Some((Refusal::Certificate, rest)) => (
                Refusal::Certificate,
                format!(
                    "{url}: {}",
                    rest.split(['"', '\\', '\n']).next().unwrap_or(rest)
                ),
            ),
            Some((refusal, _)) => (refusal, last.to_owned()),
            None if matches!(
                ran.end,
                ProgramEnd::Exited(TIMED_OUT) | ProgramEnd::TimedOut
            ) =>
            {
                (Refusal::NoAnswer, last.to_owned())
            }
            None => (Refusal::Other, format!("etcdctl failed at {url}: {last}")),
        };
        Err(CallError { refusal, message })
    }

    /// A login needs a leader. Without one, etcd still answers some calls anonymously.
    async fn call_as_needed<T: DeserializeOwned>(
        &self,
        url: &str,
        seconds: u64,
        args: &[&str],
    ) -> Result<T, CallError> {
        let json = match self.call_at(url, false, seconds, args).await {
            Err(error) if error.refusal == Refusal::Login && !self.var("login_file").is_empty() => {
                self.call_at(url, true, seconds, args).await?
            }
            answer => answer?,
        };
        serde_json::from_slice(&json).map_err(|_| CallError {
            refusal: Refusal::Other,
            message: format!("the answer of etcdctl at {url} has an unknown format"),
        })
    }

    async fn read<T: DeserializeOwned>(&self, seconds: u64, args: &[&str]) -> Result<T, CallError> {
        self.call_as_needed(&self.var("client"), seconds, args)
            .await
    }

    /// Runs a command that needs a leader.
    pub async fn etcdctl(&self, args: &[&str]) -> Result<(), CallError> {
        self.context
            .sink
            .note(&format!("etcdctl {}", args.join(" ")));
        self.call_at(&self.var("client"), true, QUICK_SECONDS, args)
            .await
            .map(drop)
    }

    pub async fn status_at(&self, url: &str) -> Result<Reply, CallError> {
        let [only]: [EndpointReply; 1] = self
            .call_as_needed(url, QUICK_SECONDS, &["endpoint", "status"])
            .await?;
        Ok(only.reply)
    }

    /// True if something at the member's address answers, also with a refusal.
    pub async fn answers(&self) -> Result<bool, String> {
        let args = ["--dial-timeout=1s", "endpoint", "status"];
        match self.call_at(&self.var("client"), false, 1, &args).await {
            Err(error) if error.refusal == Refusal::Host => Err(error.message),
            Err(error) => Ok(matches!(
                error.refusal,
                Refusal::Login | Refusal::Certificate | Refusal::Expired
            )),
            Ok(_) => Ok(true),
        }
    }

    pub async fn status(&self) -> Result<Reply, CallError> {
        self.status_at(&self.var("client")).await
    }

    /// From 3.5 on, this needs a leader.
    pub async fn member_list(&self) -> Result<Vec<ListedMember>, CallError> {
        self.member_list_at(&self.var("client")).await
    }

    pub async fn member_list_at(&self, url: &str) -> Result<Vec<ListedMember>, CallError> {
        Ok(self
            .call_as_needed::<Reply>(url, QUICK_SECONDS, &["member", "list"])
            .await?
            .members)
    }

    pub async fn count_keys(&self, needs_quorum: bool) -> Result<u64, CallError> {
        let consistency = if needs_quorum {
            "--consistency=l"
        } else {
            "--consistency=s"
        };
        Ok(self
            .read::<Reply>(
                QUICK_SECONDS,
                &[
                    "get",
                    "",
                    "--prefix",
                    "--keys-only",
                    "--limit=1",
                    consistency,
                ],
            )
            .await?
            .count)
    }

    pub async fn hash_at(&self, revision: u64) -> Option<DataHash> {
        let seconds = (self.context.time_left().as_secs() / 3).clamp(1, SLOW_SECONDS);
        // Right after a restore, the newest revision counts as compacted, and can only be asked for as 0.
        for asked in [revision, 0] {
            match self
                .read::<[EndpointReply; 1]>(
                    seconds,
                    &["endpoint", "hashkv", &format!("--rev={asked}")],
                )
                .await
            {
                Ok([EndpointReply { reply }])
                    if asked != 0 || reply.header.revision == revision =>
                {
                    return Some(DataHash {
                        hash: reply.hash,
                        compacted: reply.compact_revision,
                        revision: reply.header.revision,
                    });
                }
                Err(error) if error.refusal == Refusal::NoAnswer => break,
                _ => {}
            }
        }
        None
    }

    /// Reads all keys at a revision. `page_from` gives the number of keys for a page that begins with a key.
    pub async fn read_pages(
        &self,
        revision: u64,
        has_values: bool,
        page_from: impl Fn(&str) -> usize,
    ) -> Result<BTreeMap<String, KeyVersion>, CallError> {
        let (mut keys, mut from, mut factor) = (BTreeMap::new(), String::new(), 1);
        loop {
            let options = [
                format!("--rev={revision}"),
                format!("--limit={}", page_from(&from).saturating_mul(factor)),
                format!("--keys-only={}", !has_values),
            ];
            let [revision, limit, keys_only] = options.each_ref().map(String::as_str);
            let args = ["get", "--from-key", revision, limit, keys_only, "--", &from];
            let page: Reply = self.read(SLOW_SECONDS, &args).await?;
            let mut next = None;
            for pair in &page.kvs {
                let key = decode(&pair.key);
                let version = KeyVersion {
                    revision: pair.mod_revision,
                    value_crc: has_values.then(|| value_crc(&decode(&pair.value))),
                    ..KeyVersion::default()
                };
                keys.insert(key_name(&key), version);
                // An argument is text without a zero byte.
                let text = key.utf8_chunks().next().map_or("", |chunk| chunk.valid());
                next = text.split('\0').next().map(str::to_owned).max(next);
            }
            match next.filter(|next| *next > from) {
                _ if !page.more => return Ok(keys),
                Some(next) => (from, factor) = (next, 1),
                None => factor *= 2,
            }
        }
    }

    /// Lists the keys of a member that serves. Its file changes too fast to be read.
    pub async fn list_keys(&self) -> Result<Database, String> {
        let now: Reply = self
            .read(QUICK_SECONDS, &["get", "--keys-only", "/"])
            .await?;
        let revision = now.header.revision;
        let mut database = Database {
            revision,
            keys: self.read_pages(revision, false, |_| PAGE_KEYS).await?,
            ..Database::default()
        };
        if let Some(key) = database.identity_key() {
            let identity: Reply = self.read(QUICK_SECONDS, &["get", "--", &key]).await?;
            database.kubernetes_uid = identity
                .kvs
                .first()
                .and_then(|pair| kubernetes::uid(&decode(&pair.value)));
        }
        Ok(database)
    }
}
