//! Seeded requests of every kind for a real etcd, also those that fail.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use fastrand::Rng;
use serde_json::{Value, json};

use super::Drill;
use etcd_formats::database::key_name;

pub struct Workload {
    address: String,
    rng: Rng,
    leases: Vec<String>,
    /// False if every write is a transaction, as with Kubernetes.
    pub has_plain_writes: bool,
    /// The keys that have got a put without a value.
    pub kept: Vec<String>,
}

pub fn text(bytes: impl AsRef<[u8]>) -> String {
    BASE64_STANDARD.encode(bytes)
}

impl Workload {
    pub fn new(drill: &Drill, seed: u64) -> Self {
        let settings = fs::read_to_string(drill.cluster().join("m1/settings")).unwrap();
        let mut lines = settings.lines();
        let address = lines.find_map(|line| line.strip_prefix("CLIENT=http://"));
        drill.ctl("m1", &["get", "x"]);
        Self {
            address: address.unwrap().to_owned(),
            rng: Rng::with_seed(seed),
            leases: vec!["1234".to_owned()],
            has_plain_writes: true,
            kept: Vec::new(),
        }
    }

    /// A refusal has the member `code`.
    pub fn call(&self, path: &str, request: Value) -> Value {
        let (mut stream, body) = (
            TcpStream::connect(&self.address).unwrap(),
            request.to_string(),
        );
        let head = format!(
            "POST /v3/{path} HTTP/1.0\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all((head + &body).as_bytes()).unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap()
    }

    pub fn revision(&self) -> u64 {
        let answer = self.call("kv/range", json!({ "key": text("x") }));
        answer["header"]["revision"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap()
    }

    pub fn compact(&self, behind: u64) {
        let request = json!({ "revision": self.revision() - behind, "physical": true });
        assert_eq!(self.call("kv/compaction", request)["code"], Value::Null);
    }

    fn key(&mut self) -> Vec<u8> {
        let mut key = format!("/w/{}/{}", self.rng.u8(..8), self.rng.u8(..25)).into_bytes();
        if self.rng.u8(..30) == 0 {
            key.extend(b"\xff\0\\'");
        }
        key
    }

    fn put(&mut self, key: &[u8]) -> Value {
        let value: String = match self.rng.u8(..60) {
            0 => String::new(),
            1 => (0..2_000)
                .map(|_| self.rng.alphanumeric())
                .collect::<String>()
                .repeat(7),
            2..8 => "same".to_owned(),
            _ => (0..30)
                .map(|_| self.rng.alphanumeric())
                .collect::<String>()
                .repeat(6),
        };
        let mut put = json!({ "key": text(key), "value": text(value) });
        match self.rng.u8(..40) {
            0 => {
                self.kept.push(key_name(key));
                put = json!({ "key": text(key), "ignore_value": true });
            }
            1 => put["ignore_lease"] = true.into(),
            2..7 => put["lease"] = json!(self.rng.choice(&self.leases)),
            _ => {}
        }
        put
    }

    /// Most hold.
    fn condition(&mut self, key: &[u8]) -> Value {
        let now = self.call("kv/range", json!({ "key": text(key) }))["kvs"][0].clone();
        let (target, field) = match self.rng.u8(..10) {
            0 => ("VERSION", "version"),
            1 => ("CREATE", "create_revision"),
            2 => ("LEASE", "lease"),
            3 => ("VALUE", "value"),
            _ => ("MOD", "mod_revision"),
        };
        let mut condition = json!({ "key": text(key), "target": target });
        if !now[field].is_null() && self.rng.u8(..6) > 0 {
            condition[field] = now[field].clone();
        }
        match self.rng.u8(..30) {
            0 => condition["result"] = "NOT_EQUAL".into(),
            1 => condition["result"] = "GREATER".into(),
            2 => condition["result"] = "LESS".into(),
            3 => condition["range_end"] = text("/w/9").into(),
            _ => {}
        }
        condition
    }

    fn transaction(&mut self, depth: u8) -> Value {
        let (key, other) = (self.key(), self.key());
        let write = match self.rng.u8(..6) {
            0 => json!({ "request_delete_range": { "key": text(&key) } }),
            _ => json!({ "request_put": self.put(&key) }),
        };
        let mut request = json!({
            "compare": [self.condition(&key)],
            "success": [write],
            "failure": [{ "request_range": { "key": text(&key) } }],
        });
        let more = match self.rng.u8(..25) {
            0 if depth == 0 => json!({ "request_txn": self.transaction(1) }),
            1 => {
                json!({ "request_range": { "key": text(&key), "revision": self.rng.u64(1..300) } })
            }
            2..6 => json!({ "request_put": self.put(&other) }),
            _ => return request,
        };
        let branch = if self.rng.bool() {
            "success"
        } else {
            "failure"
        };
        request[branch].as_array_mut().unwrap().push(more);
        request
    }

    pub fn send(&mut self, requests: usize) {
        for _ in 0..requests {
            let key = self.key();
            let (path, request) = match self.rng.u8(..100) {
                0..3 => {
                    let id = (self.rng.u64(1..1 << 60)).to_string();
                    self.leases.push(id.clone());
                    ("lease/grant", json!({ "TTL": 7_200, "ID": id }))
                }
                3 => (
                    "lease/revoke",
                    json!({ "ID": self.rng.choice(&self.leases) }),
                ),
                4 if self.has_plain_writes && self.rng.bool() => {
                    let range =
                        json!({ "key": text(&key), "range_end": text([&key[..5], b"3"].concat()) });
                    ("kv/deleterange", range)
                }
                5..10 if self.has_plain_writes => ("kv/deleterange", json!({ "key": text(key) })),
                10..45 if self.has_plain_writes => ("kv/put", self.put(&key)),
                _ => ("kv/txn", self.transaction(0)),
            };
            self.call(path, request);
        }
    }
}
