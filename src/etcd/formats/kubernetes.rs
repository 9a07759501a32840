//! How Kubernetes stores its objects in etcd. The names come from the keys, because values can be encrypted.

use crate::{database::key_name, protobuf::Message};

/// Every Kubernetes cluster has this namespace, and never creates it again.
pub const IDENTITY_KEY: &str = "/registry/namespaces/kube-system";
pub const NAMESPACE_PREFIX: &str = "/registry/namespaces/";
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

/// The API server's own keys, which are no objects.
const INTERNAL: [&str; 4] = [
    "/registry/masterleases/",
    "/registry/peerserverleases/",
    "/registry/ranges/",
    "compact_rev_key",
];

pub struct Object<'a> {
    /// As `kubectl api-resources -o name` prints it.
    pub resource: String,
    pub namespace: Option<&'a str>,
    pub name: &'a str,
}

impl<'a> Object<'a> {
    pub fn from_key(key: &'a str) -> Option<Self> {
        let path = key
            .strip_prefix("/registry/")
            .filter(|_| !is_internal(key))?;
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

pub fn is_internal(key: &str) -> bool {
    INTERNAL.iter().any(|prefix| key.starts_with(prefix))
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

/// Returns whether Kubernetes had begun to delete an object. An encrypted one does not show it.
pub fn is_terminating(value: &[u8]) -> bool {
    match value.strip_prefix(b"k8s\0") {
        Some(wrapper) => metadata(wrapper).is_some_and(|metadata| !metadata.bytes(9).is_empty()),
        None => serde_json::from_slice::<serde_json::Value>(value).is_ok_and(|object| {
            object
                .pointer("/metadata/deletionTimestamp")
                .is_some_and(serde_json::Value::is_string)
        }),
    }
}

fn metadata(wrapper: &[u8]) -> Option<Message<'_>> {
    let object = Message::parse(Message::parse(wrapper)?.bytes(2))?;
    Message::parse(object.bytes(1))
}

/// Returns the uid of an object, unless it is encrypted.
pub fn uid(value: &[u8]) -> Option<String> {
    let uid = match value.strip_prefix(b"k8s\0") {
        Some(wrapper) => key_name(metadata(wrapper)?.bytes(5)),
        None => {
            let object: serde_json::Value = serde_json::from_slice(value).ok()?;
            key_name(object.pointer("/metadata/uid")?.as_str()?.as_bytes())
        }
    };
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
