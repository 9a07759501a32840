//! Decodes the elements of a snapshot that are not tasks, and finds their unusual fields.

use super::task::TASK_CONFIG_UNMODELLED;
use super::unusual_fields::UnusualFields;
use super::walk::SnapshotSink;
use crate::types::{
    HostAttributes, HostMaintenanceRequest, JobConfiguration, JobUpdateDetails, JobUpdateSummary,
    QuotaConfiguration, ResourceAggregate, StoredCronJob, StoredJobUpdateDetails, TaskConfig,
};
use crate::value::Struct;

/// Decodes one element, counts its unusual fields, and passes it on.
pub(super) type Decode = fn(Struct, &mut UnusualFields, &mut dyn SnapshotSink);

pub(super) fn host(fields: Struct, unusual: &mut UnusualFields, sink: &mut dyn SnapshotSink) {
    let host = HostAttributes::from_struct(fields);
    unusual.check("hostAttributes", &host.other, HostAttributes::IDS);
    sink.host(host);
}

pub(super) fn cron_job(fields: Struct, unusual: &mut UnusualFields, sink: &mut dyn SnapshotSink) {
    let stored = StoredCronJob::from_struct(fields);
    unusual.check("cronJobs", &stored.other, StoredCronJob::IDS);
    if let Some(job) = &stored.job_configuration {
        unusual.check(
            "cronJobs/jobConfiguration",
            &job.other,
            JobConfiguration::IDS,
        );
        if let Some(config) = &job.task_config {
            // A field that Aurora has and this model lacks is fine.
            let mut other = config.other.clone();
            other
                .fields
                .retain(|(id, _)| !TASK_CONFIG_UNMODELLED.contains(id));
            unusual.check(
                "cronJobs/jobConfiguration/taskConfig",
                &other,
                TaskConfig::IDS,
            );
        }
    }
    sink.cron_job(stored);
}

pub(super) fn quota(fields: Struct, unusual: &mut UnusualFields, sink: &mut dyn SnapshotSink) {
    let quota = QuotaConfiguration::from_struct(fields);
    unusual.check("quotaConfigurations", &quota.other, QuotaConfiguration::IDS);
    if let Some(amounts) = &quota.quota {
        unusual.check(
            "quotaConfigurations/quota",
            &amounts.other,
            ResourceAggregate::IDS,
        );
    }
    sink.quota(quota);
}

pub(super) fn job_update(fields: Struct, unusual: &mut UnusualFields, sink: &mut dyn SnapshotSink) {
    let update = StoredJobUpdateDetails::from_struct(fields);
    unusual.check(
        "jobUpdateDetails",
        &update.other,
        StoredJobUpdateDetails::IDS,
    );
    if let Some(details) = &update.details {
        unusual.check(
            "jobUpdateDetails/details",
            &details.other,
            JobUpdateDetails::IDS,
        );
    }
    if let Some(summary) = update.summary() {
        unusual.check(
            "jobUpdateDetails/details/update/summary",
            &summary.other,
            JobUpdateSummary::IDS,
        );
    }
    sink.job_update(update);
}

pub(super) fn maintenance_request(
    fields: Struct,
    unusual: &mut UnusualFields,
    sink: &mut dyn SnapshotSink,
) {
    let request = HostMaintenanceRequest::from_struct(fields);
    unusual.check(
        "hostMaintenanceRequests",
        &request.other,
        HostMaintenanceRequest::IDS,
    );
    sink.maintenance_request(request);
}
