//! Counts the loss of a restore whose old data was read only after the start.

use crate::{
    SourceSurvey, SourcesOutputs, observe, plan::Choice, save::SavedData, sources::describe_result,
};
use actions::prelude::*;
use session::shared_outputs::Restored;

outputs! {
    pub struct Account {
        loss: String,
        result: String,
        lacks: Option<Digits> as OrUnknown,
        more: Option<String> as OrEmpty,
        rows: Restored as Flat,
    }
}

/// The registers are those of the diagnosis, of the list, and of the data that was saved before and after the start.
pub(crate) async fn check(
    context: &Context<'_>,
    group: &str,
    [members, sources, saved, old]: [&String; 4],
    file: &str,
) -> CheckResult {
    let found: SourcesOutputs = context.first_result(sources).unwrap_or_default();
    let entry = found.files.into_iter().find(|entry| entry.id == file);
    let entry = entry.ok_or_else(|| format!("{file} is not in the list"))?;
    let mut account = Account {
        loss: entry.loss,
        result: entry.restore.result,
        lacks: entry.lacks,
        ..Account::default()
    };
    if context
        .results::<SavedData>(old)
        .any(|(_, one)| one.revision.is_some())
    {
        let members = observe::recorded(context, members, group);
        let mut survey = SourceSurvey::of_snapshots(context, group, members).await;
        survey.unused_logs = found.unused_logs;
        survey.mind_earlier_sessions(context);
        survey.add_saved(context, saved).await?;
        survey.add_saved(context, old).await?;
        let ranking = survey.ranking();
        let mut sources = ranking.sources.iter();
        if let Some(judged) = sources.find(|one| one.source.database.sha256 == entry.sha256) {
            account = Account {
                loss: judged.describe_loss(),
                result: describe_result(judged),
                lacks: judged.lacks.map(Digits),
                more: entry
                    .choice
                    .and_then(|agreed: Choice| agreed.exceeded_by(judged)),
                ..Account::default()
            };
        }
    }
    let state = format!("{}, revision {}", entry.restore.title, entry.revision);
    account.rows = if account.lacks == Some(Digits(0)) {
        Restored {
            restored_state: Some(state),
            no_loss: Some(account.loss.clone()),
        }
    } else {
        Restored {
            restored_state: Some(state + &account.result),
            no_loss: None,
        }
    };
    Ok(Report::passes(format!("you lose {}", account.loss)).with_outputs(account.into()))
}
