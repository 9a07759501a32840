//! Takes the tasks out of an answer in TJSON while it arrives, so that a long list needs no more memory than one task.

use crate::{
    tjson::{self, TJsonError},
    types::ScheduledTask,
};

/// The number of brackets around a task: the message, four structs with one tagged field each, and the list. Nothing
/// else in such an answer is as deep.
const LIST_DEPTH: usize = 10;

#[derive(Default)]
pub struct TaskStream {
    /// The answer without its complete tasks.
    kept: Vec<u8>,
    /// Where the open list and the open task begin in it.
    list_at: usize,
    task_at: usize,
    count: u64,
    depth: usize,
    in_text: bool,
    is_escaped: bool,
}

impl TaskStream {
    /// At the end, this is the answer with an empty list.
    pub fn rest(&self) -> &[u8] {
        &self.kept
    }

    pub fn feed(
        &mut self,
        piece: &[u8],
        take: &mut dyn FnMut(ScheduledTask),
    ) -> Result<(), TJsonError> {
        for &byte in piece {
            self.kept.push(byte);
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' => self.is_escaped = true,
                b'"' => self.in_text = !self.in_text,
                _ if self.in_text => {}
                b'[' | b'{' => {
                    if self.depth < LIST_DEPTH {
                        self.list_at = self.kept.len() - 1;
                    } else if self.depth == LIST_DEPTH {
                        self.task_at = self.kept.len() - 1;
                    }
                    self.depth += 1;
                }
                b']' | b'}' => {
                    self.depth = self.depth.saturating_sub(1);
                    if self.depth == LIST_DEPTH {
                        take(self.end_task()?);
                    } else if self.depth == LIST_DEPTH - 1 {
                        self.end_list()?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn end_task(&mut self) -> Result<ScheduledTask, TJsonError> {
        let task = tjson::decode_struct(self.kept.drain(self.task_at..).as_slice())?;
        self.kept.truncate(self.kept.trim_ascii_end().len());
        self.kept.pop_if(|byte| *byte == b',');
        self.count += 1;
        Ok(ScheduledTask::from_struct(task))
    }

    fn end_list(&mut self) -> Result<(), TJsonError> {
        let (_, announced): (String, u64) =
            serde_json::from_slice(self.kept.drain(self.list_at..).as_slice())?;
        self.kept.extend(br#"["rec",0]"#);
        match std::mem::take(&mut self.count) {
            count if count == announced => Ok(()),
            count => Err(TJsonError {
                what: format!("a list of {count} tasks that announces {announced}"),
                not_json: false,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_arrive_in_any_pieces_and_none_may_be_missing() {
        let answer = |count: u8, tasks: &str| {
            format!(
                r#"[1,"q",2,0,{{"0":{{"rec":{{"3":{{"rec":{{"9":{{"rec":{{"1":{{"set":["rec",{count}{tasks}]}}}}}}}}}}}}}}}}]"#
            )
        };
        let tasks = r#", {"1":{"rec":{"1":{"str":"a\"}]\\"}}}}"#.repeat(2);
        for size in [1, 7, 1000] {
            let (mut stream, mut ids) = (TaskStream::default(), Vec::new());
            for piece in answer(2, &tasks).as_bytes().chunks(size) {
                stream
                    .feed(piece, &mut |task| ids.push(task.id().to_owned()))
                    .unwrap();
            }
            assert_eq!(ids, [r#"a"}]\"#; 2]);
            assert_eq!(stream.rest(), answer(0, "").as_bytes());
        }
        assert!(
            TaskStream::default()
                .feed(answer(3, &tasks).as_bytes(), &mut drop)
                .is_err()
        );
    }
}
