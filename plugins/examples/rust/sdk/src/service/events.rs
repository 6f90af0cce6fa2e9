//! WatchEvents. It compares states instead of queueing changes, so a slow broker skips to the newest state (T6).

use std::collections::HashMap;
use std::sync::Arc;

use super::stream::Sink;
use crate::Result;
use crate::group::{Groups, View};
use crate::pb::{self, event::Event};

/// Reports the groups in `ids`, or all groups if `ids` is empty.
pub async fn watch(groups: Arc<Groups>, ids: Vec<u64>, sink: Sink<pb::Event>) -> Result<()> {
    let mut changes = groups.changed.subscribe();
    changes.mark_changed();
    let mut sent: HashMap<u64, Arc<View>> = HashMap::new();
    while changes.changed().await.is_ok() {
        let mut before = std::mem::take(&mut sent);
        for group in groups.all().into_iter().filter(|group| ids.is_empty() || ids.contains(&group.id)) {
            let view = group.view();
            for event in differences(group.id, &before.remove(&group.id).unwrap_or_default(), &view) {
                sink.send(pb::Event { group_id: group.id, event: Some(event) }).await;
            }
            sent.insert(group.id, view);
        }
    }
    Ok(())
}

fn differences(group_id: u64, old: &View, new: &View) -> Vec<Event> {
    let mut events = Vec::new();
    if new.leadership(group_id) != old.leadership(group_id) {
        events.push(Event::Leadership(new.leadership(group_id)));
    }
    if new.membership != old.membership {
        events.push(Event::Membership(new.membership.clone()));
    }
    if new.wanted_snapshot != old.wanted_snapshot {
        let request = pb::SnapshotRequested { min_index: new.wanted_snapshot, reason: "log size".into() };
        events.push(Event::SnapshotRequested(request));
    }
    if new.failure != old.failure {
        events.extend(new.failure.clone().map(Event::GroupFailed));
    }
    events
}
