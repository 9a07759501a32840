//! A stand-in for the recovery commands of `aurora_admin` 0.22, with its habits: it lists only active staged tasks, and
//! asks for them for ten minutes while the port is closed. It finds no scheduler through ZooKeeper.

use std::{error::Error, fs, io::Write, path::PathBuf, time::Duration};

use aurora::{
    api::{self, ApiMethod},
    tjson,
    types::{Response, ResponseCode, TaskQuery},
    value::Struct,
};

use crate::web;
use hosts::http::HttpSettings;

const TRIES: usize = 120;
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Runs one command, and returns its exit code.
pub fn run(args: &[String], log: &mut impl Write) -> Result<i32, Box<dyn Error + Send + Sync>> {
    let (options, words): (Vec<_>, Vec<_>) = args
        .iter()
        .map(String::as_str)
        .partition(|word| word.starts_with("--"));
    let (method, cluster, arguments) = match words[..] {
        ["scheduler_stage_recovery", cluster, name] => (
            ApiMethod::StageRecovery,
            cluster,
            Struct::new().with(1, name),
        ),
        ["scheduler_print_recovery_tasks", cluster] => (
            ApiMethod::QueryRecovery,
            cluster,
            api::query_arg(&TaskQuery::active()),
        ),
        ["scheduler_delete_recovery_tasks", cluster, ids] => (
            ApiMethod::DeleteRecoveryTasks,
            cluster,
            api::query_arg(&TaskQuery::ids(ids.split(','))),
        ),
        ["scheduler_commit_recovery", cluster] => {
            (ApiMethod::CommitRecovery, cluster, Struct::new())
        }
        ["scheduler_unload_recovery", cluster] => {
            (ApiMethod::UnloadRecovery, cluster, Struct::new())
        }
        ["scheduler_backup_now", cluster] => (ApiMethod::PerformBackup, cluster, Struct::new()),
        _ => return Err("this stand-in has no such command".into()),
    };
    let root = PathBuf::from(std::env::var("AURORA_CONFIG_ROOT")?);
    let clusters: Vec<serde_json::Value> =
        serde_json::from_slice(&fs::read(root.join("clusters.json"))?)?;
    let uri = clusters
        .iter()
        .find(|one| one["name"] == cluster)
        .and_then(|one| one["scheduler_uri"].as_str())
        .ok_or("No schedulers detected")?;
    let body = tjson::encode_message(&method.call(arguments, false))?;
    let (client, runtime) = (web::client(HttpSettings::default())?, web::runtime(&root)?);
    let send = || {
        runtime.block_on(async {
            let mut request = client
                .post(format!("{uri}{}", api::API_PATH))
                .header("Content-Type", api::CONTENT_TYPE_TJSON);
            if options.contains(&"--bypass-leader-redirect") {
                request = request.header(api::BYPASS_HEADER, "true");
            }
            request
                .body(body.clone())
                .send()
                .await?
                .error_for_status()?
                .bytes()
                .await
        })
    };
    let mut answer = send();
    for _ in 0..TRIES {
        if method == ApiMethod::QueryRecovery
            && answer.as_ref().is_err_and(reqwest::Error::is_connect)
        {
            std::thread::sleep(RETRY_INTERVAL);
            answer = send();
        }
    }
    let response = Response::from_struct(
        tjson::decode_message(&answer?)?
            .body
            .into_struct(0)
            .ok_or("no result")?,
    );
    writeln!(
        log,
        " INFO] Response from scheduler: {} (message: {})",
        response.code,
        response.text()
    )?;
    if let Some(tasks) = response.recovery_tasks() {
        writeln!(log, " INFO] Role\tJob\tShard\tStatus\tTask ID")?;
        for task in tasks {
            let job = task.job_key().unwrap_or_default();
            writeln!(
                log,
                " INFO] {}\t{}\t{}\t{}\t{}",
                job.role,
                job.name,
                task.assigned_task.instance_id,
                task.status,
                task.id()
            )?;
        }
    }
    Ok((response.code != ResponseCode::Ok).into())
}
