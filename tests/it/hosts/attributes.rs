//! Extended attributes of files. A confined service cannot read a file without its security context.

use std::{collections::BTreeMap, path::PathBuf};

use rustix::{
    fs::{XattrFlags, lgetxattr, setxattr},
    io::Errno,
};
use testing::needs;

/// A file with an access list, a security context and a user attribute, as far as they can be set here.
pub struct Attributes {
    file: PathBuf,
    kept: BTreeMap<&'static str, Vec<u8>>,
}

impl Attributes {
    /// Sets them on a file of mode 640. If nothing can be set, prints that and returns `None`.
    pub fn set_on(file: PathBuf) -> Option<Self> {
        let mut acl = vec![2, 0, 0, 0];
        // The kernel's format of an access list: owner, one user, group, mask, others.
        let entries = [
            (1_u16, 6_u16, u32::MAX),
            (2, 4, 1234),
            (4, 4, u32::MAX),
            (16, 4, u32::MAX),
            (32, 0, u32::MAX),
        ];
        for (tag, permissions, id) in entries {
            acl.extend(tag.to_le_bytes());
            acl.extend(permissions.to_le_bytes());
            acl.extend(id.to_le_bytes());
        }
        let attributes = [
            ("user.note", b"by hand".to_vec()),
            ("system.posix_acl_access", acl),
            ("security.selinux", b"system_u:object_r:etc_t:s0\0".to_vec()),
        ];
        let mut kept = BTreeMap::new();
        for (name, value) in attributes {
            // An attribute that cannot be set here cannot be lost either.
            match setxattr(&file, name, &value, XattrFlags::empty()) {
                Ok(()) => drop(kept.insert(name, value)),
                Err(errno) => assert!(
                    matches!(errno, Errno::NOTSUP | Errno::PERM),
                    "{name}: {errno}"
                ),
            }
        }
        if !needs::that(
            !kept.is_empty(),
            "needs a file system with extended attributes",
        ) {
            return None;
        }
        Some(Self { file, kept })
    }

    #[track_caller]
    pub fn assert_present(&self, when: &str) {
        for (name, value) in &self.kept {
            let mut found = vec![0; 4096];
            let len = lgetxattr(&self.file, *name, found.as_mut_slice())
                .unwrap_or_else(|errno| panic!("{when}: {name}: {errno}"));
            assert_eq!(&found[..len], *value, "{when}: {name}");
        }
    }
}
