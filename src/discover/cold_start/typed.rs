//! Keeps typed answers in a file until the inventory is saved, so that they outlast a lost terminal.

use std::{collections::BTreeMap, fs, path::PathBuf};

pub(super) type Values = BTreeMap<String, String>;

pub(super) struct TypedAnswers {
    pub values: Values,
    file: Option<PathBuf>,
}

impl TypedAnswers {
    pub fn load(system: &str, host: &str) -> Self {
        let file = driver::locate::ConfigEnv::read()
            .inventory_path(system)
            .map(|path| path.with_file_name(format!("{system}-on-{host}.typed")));
        let values = file
            .as_ref()
            .and_then(|file| serde_json::from_slice(&fs::read(file).ok()?).ok());
        Self {
            values: values.unwrap_or_default(),
            file,
        }
    }

    /// An empty answer brings back the value that was found.
    pub fn set(&mut self, name: &str, value: String) {
        self.values.insert(name.to_owned(), value);
        self.values.retain(|_, value| !value.is_empty());
        if let Err(error) = self.write() {
            tell!("firstlight: your answers cannot be kept for a later start: {error}");
        }
    }

    fn write(&self) -> anyhow::Result<()> {
        if let Some(file) = &self.file
            && let Some(dir) = file.parent()
        {
            fs::create_dir_all(dir)?;
            actions::write_atomically(dir, file, &serde_json::to_vec(&self.values)?)?;
        }
        Ok(())
    }

    pub fn forget(self) {
        drop(self.file.map(fs::remove_file));
    }
}
