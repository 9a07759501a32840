//! How Kubernetes stores its objects in etcd. The names come from the keys, because values can be encrypted.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{database::key_name, protobuf::Message};

/// The default of the API server's `--etcd-prefix`.
pub const DEFAULT_PREFIX: &str = "/registry";
/// Follows the prefix. Every Kubernetes cluster has this namespace, and never creates it again.
pub const IDENTITY_PATH: &str = "/namespaces/kube-system";
pub const NAMESPACES: &str = "namespaces";

/// The API groups of built-in resources, which their keys do not have.
const GROUPS: [(&str, &str); 16] = [
    (
        "apps",
        "controllerrevisions daemonsets deployments replicasets statefulsets",
    ),
    (
        "admissionregistration.k8s.io",
        "mutatingadmissionpolicies mutatingadmissionpolicybindings mutatingwebhookconfigurations \
         validatingadmissionpolicies validatingadmissionpolicybindings validatingwebhookconfigurations",
    ),
    ("autoscaling", "horizontalpodautoscalers"),
    ("batch", "cronjobs jobs"),
    (
        "certificates.k8s.io",
        "certificatesigningrequests clustertrustbundles podcertificaterequests",
    ),
    ("coordination.k8s.io", "leasecandidates leases"),
    ("discovery.k8s.io", "endpointslices"),
    (
        "flowcontrol.apiserver.k8s.io",
        "flowschemas prioritylevelconfigurations",
    ),
    ("internal.apiserver.k8s.io", "storageversions"),
    (
        "networking.k8s.io",
        "ingressclasses ingresses ipaddresses networkpolicies servicecidrs",
    ),
    ("node.k8s.io", "runtimeclasses"),
    ("policy", "poddisruptionbudgets podsecuritypolicies"),
    (
        "rbac.authorization.k8s.io",
        "clusterrolebindings clusterroles rolebindings roles",
    ),
    (
        "resource.k8s.io",
        "deviceclasses resourceclaims resourceclaimtemplates resourceslices",
    ),
    ("scheduling.k8s.io", "priorityclasses"),
    (
        "storage.k8s.io",
        "csidrivers csinodes csistoragecapacities storageclasses volumeattachments volumeattributesclasses",
    ),
];

/// Events, leases, and what controllers create again.
const ROUTINE: [&str; 9] = [
    "controllerrevisions.apps",
    "csistoragecapacities.storage.k8s.io",
    "endpoints",
    "endpointslices.discovery.k8s.io",
    "events",
    "ipaddresses.networking.k8s.io",
    "leases.coordination.k8s.io",
    "pods",
    "replicasets.apps",
];

/// The directories of the API server's own keys, which are no objects.
const INTERNAL: [&str; 3] = ["/masterleases/", "/peerserverleases/", "/ranges/"];

pub struct Object<'a> {
    /// As `kubectl api-resources -o name` prints it.
    pub resource: String,
    pub namespace: Option<&'a str>,
    pub name: &'a str,
}

impl<'a> Object<'a> {
    pub fn from_key(key: &'a str, prefix: &str) -> Option<Self> {
        let path = key
            .strip_prefix(prefix)?
            .strip_prefix('/')
            .filter(|_| !is_internal(key, prefix))?;
        let (first, rest) = path.split_once('/')?;
        let (resource, rest) = match (first, rest.split_once('/')) {
            ("services", Some(("specs", rest))) => (built_in("services"), rest),
            ("services", Some(("endpoints", rest))) => (built_in("endpoints"), rest),
            (group, Some((plural, rest))) if group.contains('.') => {
                (format!("{plural}.{group}"), rest)
            }
            _ => (built_in(first), rest),
        };
        let (namespace, name) = rest
            .split_once('/')
            .map_or((None, rest), |(namespace, name)| (Some(namespace), name));
        Some(Self {
            resource,
            namespace,
            name,
        })
    }

    pub fn is_routine(&self) -> bool {
        ROUTINE.contains(&self.resource.as_str())
            || matches!(
                (self.resource.as_str(), self.name),
                ("configmaps", "kube-root-ca.crt")
            )
    }
}

pub fn is_internal(key: &str, prefix: &str) -> bool {
    let path = key.strip_prefix(prefix).unwrap_or_default();
    key == "compact_rev_key" || INTERNAL.iter().any(|directory| path.starts_with(directory))
}

fn built_in(directory: &str) -> String {
    let plural = match directory {
        // Most keys are these, so they skip the search.
        "pods" | "events" => return directory.to_owned(),
        "minions" => "nodes",
        "ingress" => "ingresses",
        "controllers" => "replicationcontrollers",
        "podsecuritypolicy" => "podsecuritypolicies",
        plural => plural,
    };
    match GROUPS
        .iter()
        .find(|(_, plurals)| plurals.split(' ').any(|known| known == plural))
    {
        Some((group, _)) => format!("{plural}.{group}"),
        None => plural.to_owned(),
    }
}

/// What the value of an object says about a restore. An encrypted one says nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mark {
    /// A namespace that was being deleted. After a restore, Kubernetes goes on to delete all that is in it.
    Terminating,
    /// Controllers usually create objects of its kind, but none creates this one again.
    NoOwner,
    /// A service whose endpoints someone has written by hand.
    NoSelector,
    /// A volume with the policy Delete: its data is deleted with it.
    DeletesData,
}

impl Mark {
    /// The prefix is not known while a file is read, so the key is read from its end.
    pub fn of(key: &str, value: &[u8]) -> Option<Self> {
        let mut parts = key.rsplit('/');
        let has = |path, pointer| field(value, path, pointer).map(|bytes| !bytes.is_empty());
        let (mark, applies) = match (parts.next()?, parts.next()?, parts.next()?) {
            // The API server keeps these itself.
            ("kubernetes", "default", _) => return None,
            (_, _, "pods" | "replicasets" | "endpointslices") => {
                (Self::NoOwner, !has([1, 13], "/metadata/ownerReferences")?)
            }
            (_, _, "specs") => (Self::NoSelector, !has([2, 2], "/spec/selector")?),
            (_, NAMESPACES, _) => (
                Self::Terminating,
                has([1, 9], "/metadata/deletionTimestamp")?,
            ),
            (_, "persistentvolumes", _) => (
                Self::DeletesData,
                field(value, [2, 5], "/spec/persistentVolumeReclaimPolicy")? == b"Delete",
            ),
            _ => return None,
        };
        applies.then_some(mark)
    }
}

/// Reads a field by its numbers in protobuf, or by its place in JSON. A missing one is empty.
fn field(value: &[u8], [part, number]: [usize; 2], pointer: &str) -> Option<Vec<u8>> {
    if let Some(wrapper) = value.strip_prefix(b"k8s\0") {
        let object = Message::parse(Message::parse(wrapper)?.bytes(2))?;
        return Some(Message::parse(object.bytes(part))?.bytes(number).to_vec());
    }
    Some(
        match serde_json::from_slice::<Value>(value)
            .ok()?
            .pointer(pointer)
        {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::String(text)) => text.clone().into(),
            Some(other) => other.to_string().into(),
        },
    )
}

/// Returns the uid of an object, unless it is encrypted.
pub fn uid(value: &[u8]) -> Option<String> {
    let uid = key_name(&field(value, [1, 5], "/metadata/uid")?);
    (!uid.is_empty()).then_some(uid)
}

/// Returns the name and the provider of the key that a value is encrypted with, such as `key1 (aescbc)`.
pub fn encryption_key(value: &[u8]) -> Option<String> {
    let head = value.strip_prefix(b"k8s:enc:")?.chunks(300).next()?;
    match head.splitn(4, |byte| *byte == b':').collect::<Vec<_>>()[..] {
        [provider, _version, name, _] => {
            Some(format!("{} ({})", key_name(name), key_name(provider)))
        }
        _ => None,
    }
}
