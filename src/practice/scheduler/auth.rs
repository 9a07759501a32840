//! BASIC authentication in front of `/api`, as Shiro does it for the real scheduler: users, roles and permissions of an
//! INI file; without credentials a client may only read.

use aurora::{tjson, value::Message};

use super::core::Core;
use crate::web::HttpRequest;

/// The domain of calls that change jobs.
const MANAGER: &str = "thrift.AuroraSchedulerManager";
/// The domain of the administrator's calls.
const ADMIN: &str = "thrift.AuroraAdmin";
/// Calls that change jobs; the administrator's domain has the rest.
pub const MANAGED: [&str; 14] = [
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
pub enum Who {
    /// Authentication is off.
    Unchecked,
    /// A client without credentials.
    Anonymous,
    /// Credentials that are wrong.
    Wrong,
    /// A user, with the permissions of all roles.
    User(String, Vec<String>),
}

/// Whether a client may make a call.
pub enum Allowed {
    /// The call is allowed.
    Yes,
    /// The call needs credentials.
    Challenge,
    /// The user may not make the call. This is the text of the answer.
    No(String),
}

/// Returns the user who sent this request.
pub fn who(core: &Core, request: &HttpRequest) -> Who {
    if core.flags.text("http_authentication_mechanism") != "BASIC" {
        return Who::Unchecked;
    }
    let Some(authorization) = request.header("authorization") else {
        return Who::Anonymous;
    };
    let ini = std::fs::read_to_string(core.flags.text("shiro_ini_path")).unwrap_or_default();
    log_in(&ini, authorization).unwrap_or(Who::Wrong)
}

/// Returns the user of an `Authorization` header, if the password is right.
fn log_in(ini: &str, authorization: &str) -> Option<Who> {
    let (_, encoded) = authorization
        .split_once(' ')
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))?;
    let decoded = String::from_utf8(tjson::base64_decode(encoded.trim())?).ok()?;
    let (name, password) = decoded.split_once(':')?;
    let mut fields = entry(ini, "users", name)?.split(',').map(str::trim);
    if fields.next()? != password {
        return None;
    }
    let permissions = fields
        .filter_map(|role| entry(ini, "roles", role))
        .flat_map(|line| line.split(','))
        .map(|permission| permission.trim().to_owned());
    Some(Who::User(name.to_owned(), permissions.collect()))
}

/// Returns the value of a name in a section.
fn entry<'a>(ini: &'a str, section: &str, name: &str) -> Option<&'a str> {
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

impl Who {
    /// Decides whether the client may make this call.
    pub fn may(&self, message: &Message) -> Allowed {
        let rpc = message.name.as_str();
        let reads = rpc.starts_with("get") || rpc == "populateJobConfig";
        match self {
            Self::Unchecked => Allowed::Yes,
            Self::Wrong => Allowed::Challenge,
            _ if reads => Allowed::Yes,
            Self::Anonymous => Allowed::Challenge,
            Self::User(name, permissions) => {
                let domain = if MANAGED.contains(&rpc) {
                    MANAGER
                } else {
                    ADMIN
                };
                if permissions.iter().any(|permission| {
                    permission == "*"
                        || *permission == format!("{domain}:*")
                        || *permission == format!("{domain}:{rpc}")
                }) {
                    return Allowed::Yes;
                }
                Allowed::No(format!(
                    "Subject {name} lacks permission UnscopedRpcPermission{{domain={domain}, rpc={rpc}}}"
                ))
            }
        }
    }

    /// Returns whether the request had credentials. The answer then clears the cookie that would remember them.
    pub fn came_with_credentials(&self) -> bool {
        matches!(self, Self::Wrong | Self::User(..))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_are_kept_apart() {
        let ini =
            "[users]\n root = secret, admin\n# no = one\n[roles]\nadmin = *\nroot = nothing\n";
        assert_eq!(entry(ini, "users", "root"), Some("secret, admin"));
        assert_eq!(entry(ini, "roles", "root"), Some("nothing"));
        assert_eq!(
            (entry(ini, "users", "admin"), entry(ini, "users", "no")),
            (None, None)
        );
    }
}
