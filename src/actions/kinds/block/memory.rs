//! What the blocks on a host have left in their terminal: directory, variables and functions. It is only in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};

use runbook::model::HostName;

const DIRECTORY: &str = "directory";
const UNREAD: &str = "unread";

/// Everything in a shell at one moment, as `shell.sh` reports it. The name of a variable begins with `$`, and that of
/// other code to run with `-`.
#[derive(Clone, Default)]
pub(super) struct ShellState(BTreeMap<String, Vec<u8>>);

impl ShellState {
    pub fn read(report: &[u8]) -> Option<Self> {
        let bytes = STANDARD.decode(report).ok()?;
        let fields: Vec<&[u8]> = bytes.split(|byte| *byte == 0).collect();
        let pairs = (fields.as_chunks().0.iter())
            .map(|[name, code]| (String::from_utf8_lossy(name).into_owned(), code.to_vec()));
        let all: BTreeMap<_, _> = pairs.collect();
        all.contains_key(DIRECTORY).then_some(Self(all))
    }

    pub fn directory(&self) -> &[u8] {
        self.0.get(DIRECTORY).map_or(&[], Vec::as_slice)
    }

    /// How many typed bytes no program had read before the last command.
    pub fn unread(&self) -> Option<usize> {
        str::from_utf8(self.0.get(UNREAD)?).ok()?.parse().ok()
    }

    pub fn has_variable(&self, name: &str) -> bool {
        self.0.contains_key(&format!("${name}"))
    }

    /// The variables that are new, or have another value.
    pub fn variables_since(&self, before: &Self) -> BTreeSet<String> {
        let names = self
            .changes_since(before)
            .filter_map(|(name, _)| name.strip_prefix('$'));
        names
            .filter(|name| *name != "OLDPWD")
            .map(str::to_owned)
            .collect()
    }

    fn changes_since<'a>(
        &'a self,
        before: &'a Self,
    ) -> impl Iterator<Item = (&'a String, &'a Vec<u8>)> {
        (self.0.iter()).filter(|(name, code)| {
            name.starts_with(['$', '-']) && before.0.get(*name) != Some(code)
        })
    }

    /// What a new shell needs to be like this one. `login` is how this one began.
    pub fn remembered(&self, login: &Self) -> Remembered {
        let mut code = b"cd -- '".to_vec();
        for byte in self.directory() {
            code.extend(if *byte == b'\'' {
                br"'\''"
            } else {
                std::slice::from_ref(byte)
            });
        }
        code.extend(b"' 2>/dev/null || :\n");
        for name in login.0.keys().filter(|name| !self.0.contains_key(*name)) {
            code.extend(
                name.strip_prefix('$')
                    .map_or_default(|name| format!("unset -v {name}\n"))
                    .bytes(),
            );
        }
        for (_, own) in self.changes_since(login) {
            code.extend(own);
            code.push(b'\n');
        }
        Remembered {
            directory: self.directory().to_vec(),
            code,
        }
    }
}

#[derive(Clone)]
pub(super) struct Remembered {
    pub directory: Vec<u8>,
    /// The commands that restore everything. They can contain passwords.
    pub code: Vec<u8>,
}

/// The terminal of each host. Cheap to clone.
#[derive(Clone, Default)]
pub struct BlockShells(Arc<Mutex<BTreeMap<HostName, Remembered>>>);

impl std::fmt::Debug for BlockShells {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("BlockShells(..)")
    }
}

impl BlockShells {
    pub(super) fn get(&self, host: &HostName) -> Option<Remembered> {
        hosts::lock(&self.0).get(host).cloned()
    }

    pub(super) fn set(&self, host: &HostName, remembered: Remembered) {
        hosts::lock(&self.0).insert(host.clone(), remembered);
    }
}
