//! BASIC authentication in front of `/api`, as Shiro does it for the real scheduler: users, roles and permissions of an
//! INI file; without credentials a client may only read.

use aurora::{tjson, value::ThriftMessage};

use super::core::Core;
use crate::web::HttpRequest;

/// The domain of calls that change jobs.
const MANAGER_DOMAIN: &str = "thrift.AuroraSchedulerManager";
/// The domain of the administrator's calls.
const ADMIN_DOMAIN: &str = "thrift.AuroraAdmin";
/// Calls that change jobs; the administrator's domain has the rest.
pub const JOB_METHODS: [&str; 14] = [
    "createJob",
    "scheduleCronJob",
    "descheduleCronJob",
    "startCronJob",
    "restartShards",
    "killTasks",
    "addInstances",
    "replaceCronTemplate",
    "startJobUpdate",
    "pauseJobUpdate",
    "resumeJobUpdate",
    "abortJobUpdate",
    "rollbackJobUpdate",
    "pulseJobUpdate",
];
/// The header that makes a browser or `curl` ask for a password.
pub const CHALLENGE: &str = "BASIC realm=\"Apache Aurora Scheduler\"";

/// The identity of a client.
pub enum ClientIdentity {
    /// Authentication is off.
    Unchecked,
    /// A client without credentials.
    Anonymous,
    /// Credentials that are wrong.
    WrongCredentials,
    /// A user, with the permissions of all roles.
    User(String, Vec<String>),
}

/// Whether a client may make a call.
pub enum AccessDecision {
    /// The call is allowed.
    Granted,
    /// The call needs credentials.
    Challenge,
    /// The user may not make the call. This is the text of the answer.
    Denied(String),
}

/// Returns the user who sent this request.
pub fn authenticate(core: &Core, request: &HttpRequest) -> ClientIdentity {
    if core.flags.text("http_authentication_mechanism") != "BASIC" {
        return ClientIdentity::Unchecked;
    }
    let Some(authorization) = request.header("authorization") else {
        return ClientIdentity::Anonymous;
    };
    let ini = std::fs::read_to_string(core.flags.text("shiro_ini_path")).unwrap_or_default();
    log_in(&ini, authorization).unwrap_or(ClientIdentity::WrongCredentials)
}

/// Returns the user of an `Authorization` header, if the password is right.
fn log_in(ini: &str, authorization: &str) -> Option<ClientIdentity> {
    let (_, encoded) = authorization
        .split_once(' ')
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))?;
    let decoded = String::from_utf8(tjson::base64_decode(encoded.trim())?).ok()?;
    let (name, password) = decoded.split_once(':')?;
    let mut fields = ini_value(ini, "users", name)?.split(',').map(str::trim);
    if fields.next()? != password {
        return None;
    }
    let permissions = fields
        .filter_map(|role| ini_value(ini, "roles", role))
        .flat_map(|line| line.split(','))
        .map(|permission| permission.trim().to_owned());
    Some(ClientIdentity::User(name.to_owned(), permissions.collect()))
}

/// Returns the value of a name in a section.
fn ini_value<'a>(ini: &'a str, section: &str, name: &str) -> Option<&'a str> {
    let mut inside = false;
    for line in ini.lines().map(str::trim) {
        if let Some(head) = line
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            inside = head == section;
        } else if let Some((key, value)) = line
            .split_once('=')
            .filter(|_| inside && !line.starts_with('#'))
            && key.trim() == name
        {
            return Some(value.trim());
        }
    }
    None
}

impl ClientIdentity {
    /// Decides whether the client may make this call.
    pub fn authorize(&self, message: &ThriftMessage) -> AccessDecision {
        let rpc = message.name.as_str();
        let reads = rpc.starts_with("get") || rpc == "populateJobConfig";
        match self {
            Self::Unchecked => AccessDecision::Granted,
            Self::WrongCredentials => AccessDecision::Challenge,
            _ if reads => AccessDecision::Granted,
            Self::Anonymous => AccessDecision::Challenge,
            Self::User(name, permissions) => {
                let domain = if JOB_METHODS.contains(&rpc) {
                    MANAGER_DOMAIN
                } else {
                    ADMIN_DOMAIN
                };
                if permissions.iter().any(|permission| {
                    permission == "*"
                        || *permission == format!("{domain}:*")
                        || *permission == format!("{domain}:{rpc}")
                }) {
                    return AccessDecision::Granted;
                }
                AccessDecision::Denied(format!(
                    "Subject {name} lacks permission UnscopedRpcPermission{{domain={domain}, rpc={rpc}}}"
                ))
            }
        }
    }

    /// Returns whether the request had credentials. The answer then clears the cookie that would remember them.
    pub fn has_credentials(&self) -> bool {
        matches!(self, Self::WrongCredentials | Self::User(..))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ini_values_are_looked_up_per_section() {
        let ini =
            "[users]\n root = secret, admin\n# no = one\n[roles]\nadmin = *\nroot = nothing\n";
        assert_eq!(ini_value(ini, "users", "root"), Some("secret, admin"));
        assert_eq!(ini_value(ini, "roles", "root"), Some("nothing"));
        assert_eq!(
            (
                ini_value(ini, "users", "admin"),
                ini_value(ini, "users", "no")
            ),
            (None, None)
        );
    }
}
