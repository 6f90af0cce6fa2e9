//! The members of a group, now and at every index since the last snapshot.

use prost::Message;
use quorate_plugin::pb::{self, MemberRole};
use quorate_plugin::storage::Storage;
use quorate_plugin::{ErrorCode, Result};
use raft::eraftpb::ConfState;

/// The members at one index. Snapshots carry it as their context.
#[derive(Message)]
pub struct Configuration {
    #[prost(message, required, tag = "1")]
    pub membership: pb::Membership,
    /// Former members, whose ids are never reused (M1).
    #[prost(uint64, repeated, tag = "2")]
    pub removed: Vec<u64>,
}

impl Configuration {
    /// Returns the configuration in the newest snapshot, or an empty one.
    pub fn of_snapshot(storage: &Storage) -> Result<Self> {
        let context = storage.snapshot().map(|snapshot| snapshot.header.context.clone()).unwrap_or_default();
        Self::decode(context)
            .map_err(|error| ErrorCode::DataIncompatible.because(format!("read the snapshot's members: {error}")))
    }

    pub fn member(&self, id: u64) -> Option<&pb::Member> {
        self.all().find(|member| member.replica_id == id)
    }

    fn all(&self) -> impl Iterator<Item = &pb::Member> {
        self.membership.members.iter().chain(&self.membership.outgoing_voters)
    }

    pub fn is_joint(&self) -> bool {
        !self.membership.outgoing_voters.is_empty()
    }

    /// Returns the configuration after the change at `index`, which led to `state` and carried `addresses`.
    pub fn next(&self, index: u64, state: &ConfState, addresses: &[pb::Member]) -> Self {
        let with_role = |ids: &[u64], role: MemberRole| -> Vec<pb::Member> {
            let find = |&id| addresses.iter().chain(self.all()).find(|member| member.replica_id == id);
            ids.iter().filter_map(find).map(|member| pb::Member { role: role.into(), ..member.clone() }).collect()
        };
        let mut members = with_role(&state.voters, MemberRole::Voter);
        members.extend(with_role(&state.learners, MemberRole::Learner));
        members.extend(with_role(&state.learners_next, MemberRole::Learner));
        members.sort_by_key(|member| member.replica_id);
        let outgoing_voters = with_role(&state.voters_outgoing, MemberRole::Voter);
        let membership =
            pb::Membership { members, pending: !outgoing_voters.is_empty(), outgoing_voters, config_index: index };

        let mut next = Self { membership, removed: self.removed.clone() };
        for member in self.all() {
            if next.member(member.replica_id).is_none() {
                next.removed.push(member.replica_id);
            }
        }
        next
    }

    /// Returns the configuration in Raft's terms.
    pub fn conf_state(&self) -> ConfState {
        let voters_outgoing = self.membership.outgoing_voters.iter().map(|member| member.replica_id).collect();
        let mut state = ConfState { voters_outgoing, auto_leave: self.is_joint(), ..Default::default() };
        for member in &self.membership.members {
            let id = member.replica_id;
            match member.role() {
                MemberRole::Voter => state.voters.push(id),
                _ if state.voters_outgoing.contains(&id) => state.learners_next.push(id),
                _ => state.learners.push(id),
            }
        }
        state
    }
}

/// Configurations in log order. The broker snapshots its applied state, which may predate the current configuration.
pub struct History(Vec<Configuration>);

impl History {
    pub fn from_snapshot(storage: &Storage) -> Result<Self> {
        Ok(Self(vec![Configuration::of_snapshot(storage)?]))
    }

    pub fn current(&self) -> &Configuration {
        &self.0[self.0.len() - 1]
    }

    pub fn at(&self, index: u64) -> &Configuration {
        &self.0[self.position(index)]
    }

    /// Adds a configuration, and discards those superseded before the newest snapshot.
    pub fn push(&mut self, next: Configuration, snapshot_index: u64) {
        self.0.drain(..self.position(snapshot_index));
        self.0.push(next);
    }

    fn position(&self, index: u64) -> usize {
        self.0
            .iter()
            .rposition(|entry| entry.membership.config_index <= index)
            .expect("the history starts at a snapshot")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_joint_configuration_survives_a_snapshot() {
        let members: Vec<_> = (1..=4).map(|replica_id| pb::Member { replica_id, ..Default::default() }).collect();
        let joint = ConfState {
            voters_outgoing: vec![2, 3],
            learners_next: vec![2],
            auto_leave: true,
            ..ConfState::from((vec![1], vec![4]))
        };
        let stored = Configuration::default().next(7, &joint, &members).encode_to_vec();
        let restored = Configuration::decode(&stored[..]).unwrap();
        assert_eq!(restored.conf_state(), joint);
        assert_eq!(restored.next(8, &ConfState::from((vec![1], vec![2, 4])), &[]).removed, [3]);
    }
}
