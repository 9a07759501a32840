//! `aurora_login`: checks that Firstlight may make the administrator's calls of a restore.
//!
//! It asks the running scheduler, and reads from the flags file what the next start will require. A scheduler that is
//! down is the usual reason for a restore, so the check fails only on a proven problem. Its output says whether the
//! login was tested.

use std::time::Duration;

use crate::{
    client::{AdminAccess, ClientError, ClientOptions, SchedulerClient},
    client_options,
    flags::flags_in_file,
    schedulers::api::api_url,
};
use actions::prelude::*;
use runbook::inventory::{ApiConfig, ApiTransport};

fields! {
    /// Checks the login that staging and committing a backup need. It asks the scheduler with a call that changes
    /// nothing, and reads from its flags whether it needs a login after a restart. A scheduler that does not answer is
    /// no failure.
    ///
    /// Outputs `tested`: `yes` if the scheduler accepted the call, or if it is down and its flags need no login.
    pub struct AuroraLogin {
        /// Base URL.
        pub url: Text,
        /// The file with the scheduler's flags.
        pub file: Text,
        /// The service that reads the flags.
        pub service: Option<Text> = default,
    }
}

outputs! {
    pub struct LoginOutputs {
        tested: bool,
    }
}

impl Spec for AuroraLogin {
    fn outputs(&self) -> OutputType {
        OutputType::of::<LoginOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.url, ValueFormat::Url)]
    }

    fn describe(&self) -> String {
        format!(
            "{} allows an administrator's calls, also with the flags in {}",
            api_url(&self.url),
            self.file
        )
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Some(service) = &self.service {
            visit(&["service"], Reference::Service(service));
        }
    }
}

/// The flag that turns on authentication.
const MECHANISM_FLAG: &str = "http_authentication_mechanism";
/// Longest time for the call over HTTP.
const HTTP_MAX: Duration = Duration::from_secs(5);
/// Longest time for the call through `aurora_admin`, which first has to start.
const ADMIN_TOOL_MAX: Duration = Duration::from_secs(15);
/// The way on if the scheduler wants a ticket.
const USE_KERBEROS: &str = "Run `kinit`, and write `api: { via: aurora_admin, auth_mechanism: KERBEROS }` below \
                            `cluster` in the inventory";

/// The login that a scheduler's flags require.
#[derive(Clone, Copy, PartialEq)]
enum Mechanism {
    None,
    Password,
    Kerberos,
}

impl AuroraLogin {
    fn client(&self, context: &Context<'_>) -> Result<SchedulerClient, ClientError> {
        let options = client_options(&context.env.inventory.api, &context.env.hosts)?;
        let limit = match options.admin_tool {
            Some(_) => ADMIN_TOOL_MAX,
            None => HTTP_MAX,
        };
        // A silent scheduler must not use up the time, or the whole check would be unknown.
        let timeout = limit.min(context.time_left() / 2);
        let options = ClientOptions {
            connect_timeout: timeout,
            read_timeout: timeout,
            total_timeout: timeout,
            ..options
        };
        SchedulerClient::new(self.url.as_str(), options)
    }

    async fn mechanism(&self, context: &Context<'_>) -> Result<Mechanism, String> {
        let flags = flags_in_file(context, &self.file, self.service.as_ref()).await?;
        let value = flags.get(MECHANISM_FLAG).unwrap_or("NONE");
        match value.to_ascii_uppercase().as_str() {
            "NONE" => Ok(Mechanism::None),
            "BASIC" => Ok(Mechanism::Password),
            "NEGOTIATE" => Ok(Mechanism::Kerberos),
            _ => Err(format!("-{MECHANISM_FLAG} is {value:?}")),
        }
    }
}

impl Probe for AuroraLogin {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let report = self.try_login(context).await?;
        Ok(match report.finding {
            Finding::Fails => report.with_cause(Cause::LoginRefused),
            _ => report,
        })
    }
}

impl AuroraLogin {
    async fn try_login(&self, context: &Context<'_>) -> CheckResult {
        let api = &context.env.inventory.api;
        let client = match self.client(context) {
            Err(error @ ClientError::Credentials(_)) => {
                return Ok(Report::fails(error.to_string()));
            }
            client => client?,
        };
        if api.via == ApiTransport::AuroraAdmin
            && let Some(address) = text::units::host::of_url(self.url.as_str())
            && hosts::network::find_way(&address, HTTP_MAX.min(context.time_left() / 4)).await
                == Ok(hosts::network::Way::Ssh)
        {
            return Ok(Report::fails(format!(
                "only ssh leads to {address}, and aurora_admin cannot use that. Take the direct route, or run Firstlight on {}",
                context.host_name
            )));
        }
        let (access, mechanism) =
            futures_util::future::join(client.check_admin_access(), self.mechanism(context)).await;
        let problem = refusal(&access, &client, api)
            .or_else(|| unmet_mechanism(*mechanism.as_ref().ok()?, &client, api, &self.file));
        if let Some(problem) = problem {
            return Ok(Report::fails(problem));
        }
        let (tested, summary) = match (access, mechanism) {
            (AdminAccess::NotAsked(_), Ok(Mechanism::None)) => {
                (true, "the scheduler's flags require no login".to_owned())
            }
            (AdminAccess::NotAsked(why), Ok(_)) => (
                false,
                format!("the scheduler requires a login, and yours could not be tested: {why}"),
            ),
            (AdminAccess::NotAsked(why), Err(unread)) => (
                false,
                format!("it is unknown whether the scheduler requires a login: {why}; {unread}"),
            ),
            _ => (
                true,
                "the scheduler allows an administrator's calls".to_owned(),
            ),
        };
        Ok(Report::passes(summary).with_outputs(LoginOutputs { tested }.into()))
    }
}

/// Describes why the running scheduler refuses the calls, and the way on.
fn refusal(access: &AdminAccess, client: &SchedulerClient, api: &ApiConfig) -> Option<String> {
    let problem = match (access, client.user()) {
        (AdminAccess::Granted | AdminAccess::NotAsked(_), _) => return None,
        (AdminAccess::NeedsKerberos, _) => {
            return Some(format!("the scheduler requires Kerberos. {USE_KERBEROS}"));
        }
        (AdminAccess::ToolMissing(why), _) => {
            return Some(format!(
                "{why}. Install it on this machine, or correct `cluster.api.command` in the inventory"
            ));
        }
        (AdminAccess::NotLoggedIn, _) if api.via == ApiTransport::AuroraAdmin => {
            "the scheduler rejects the login of aurora_admin".to_owned()
        }
        (AdminAccess::NotLoggedIn, None) => {
            "the scheduler requires a password, and Firstlight has none".to_owned()
        }
        (AdminAccess::NotLoggedIn, Some(user)) => {
            format!("the scheduler rejects the password of {user}")
        }
        (AdminAccess::NotPermitted(why), user) => format!(
            "{} may not restore a backup, which needs the permission thrift.AuroraAdmin:* ({why})",
            user.unwrap_or("this login")
        ),
    };
    Some(format!("{problem}. {}", login_advice(client, api)))
}

/// Describes why a scheduler that starts with these flags will refuse the calls, and the way on.
fn unmet_mechanism(
    mechanism: Mechanism,
    client: &SchedulerClient,
    api: &ApiConfig,
    file: &Text,
) -> Option<String> {
    match mechanism {
        // Only `aurora_admin` knows which login it has.
        _ if api.via == ApiTransport::AuroraAdmin => None,
        Mechanism::Password if client.user().is_none() => Some(format!(
            "{file} makes the scheduler require a password, and Firstlight has none. {}",
            login_advice(client, api)
        )),
        Mechanism::Kerberos => Some(format!(
            "{file} makes the scheduler require Kerberos. {USE_KERBEROS}"
        )),
        Mechanism::None | Mechanism::Password => None,
    }
}

/// Says where the login of an administrator belongs.
fn login_advice(client: &SchedulerClient, api: &ApiConfig) -> String {
    let in_inventory = "`user` and `password: { file: PATH }` in `cluster.api` of the inventory";
    if api.via == ApiTransport::AuroraAdmin {
        "Run `kinit` as an administrator, or write an administrator's password into ~/.netrc"
            .to_owned()
    } else if api.user.is_some() || api.netrc == Some(false) {
        format!("Name an administrator with {in_inventory}")
    } else {
        format!(
            "Write an administrator's login into ~/.netrc (mode 600) as `machine {} login USER password PASSWORD`, or \
             set {in_inventory}",
            client.host()
        )
    }
}
