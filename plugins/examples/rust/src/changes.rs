//! Translates the broker's membership changes into Raft's.

use std::collections::BTreeMap;

use prost::Message;
use quorate_plugin::pb::MemberRole::{Learner, Voter};
use quorate_plugin::pb::{self, member_change::Op};
use quorate_plugin::{ErrorCode, Result};
use raft::eraftpb::ConfChangeType::{self, AddLearnerNode, AddNode, RemoveNode};
use raft::eraftpb::{ConfChangeSingle, ConfChangeV2};

use crate::MAX_MEMBERS;
use crate::configuration::Configuration;

/// Checks a request against the current configuration. A change that passes cannot fail when it is applied.
pub fn plan(current: &Configuration, request: pb::ChangeMembershipRequest) -> Result<ConfChangeV2> {
    let (actual, expected) = (current.membership.config_index, request.expected_config_index);
    if actual != expected {
        return Err(ErrorCode::StaleConfig.because(format!("the membership is at index {actual}, not {expected}")));
    }
    let (mut steps, mut addresses) = (BTreeMap::new(), Vec::new());
    for change in request.changes {
        let (op, member) = (change.op(), change.member.unwrap_or_default());
        let id = member.replica_id;
        let invalid = |problem| ErrorCode::InvalidArgument.because(format!("cannot change replica {id}: {problem}"));
        if steps.insert(id, step(current, op, &member).map_err(invalid)?).is_some() {
            return Err(invalid("the request names it twice"));
        }
        if matches!(op, Op::AddLearner | Op::SetAddress) {
            let broker_id = current.member(id).unwrap_or(&member).broker_id;
            addresses.push(pb::Member { broker_id, ..member });
        }
    }
    let members = current.membership.members.iter();
    let mut result: BTreeMap<_, _> = members.map(|member| (member.replica_id, keep(member.role()))).collect();
    result.extend(&steps);
    result.retain(|_, step| *step != RemoveNode);
    if steps.is_empty() {
        Err(ErrorCode::InvalidArgument.because("the request has no changes"))
    } else if result.len() > MAX_MEMBERS || !result.values().any(|step| *step == AddNode) {
        Err(ErrorCode::InvalidArgument.because(format!("a group needs a voter, and at most {MAX_MEMBERS} members")))
    } else {
        Ok(conf_change(steps, addresses))
    }
}

fn step(current: &Configuration, op: Op, member: &pb::Member) -> Result<ConfChangeType, &'static str> {
    let id = member.replica_id;
    match (op, current.member(id).map(pb::Member::role)) {
        (Op::Unspecified, _) => Err("the operation is unknown"),
        (Op::AddLearner | Op::SetAddress, _) if id == 0 || member.address.is_empty() => {
            Err("it needs an id and an address")
        }
        (Op::AddLearner, None) if current.removed.contains(&id) => Err("it was removed, and ids are never reused"),
        (Op::AddLearner, None) | (Op::Demote, Some(Voter)) => Ok(AddLearnerNode),
        (Op::Promote, Some(Learner)) => Ok(AddNode),
        (Op::Remove, Some(_)) => Ok(RemoveNode),
        (Op::SetAddress, Some(role)) => Ok(keep(role)),
        (_, None) => Err("it is not a member"),
        (_, Some(Voter)) => Err("it is already a voter"),
        (_, Some(_)) => Err("it is already a learner"),
    }
}

/// Returns the step that leaves a member's role unchanged.
fn keep(role: pb::MemberRole) -> ConfChangeType {
    if role == Voter { AddNode } else { AddLearnerNode }
}

/// Builds a change. With several steps, Raft enters a joint configuration and leaves it automatically. Raft knows only
/// ids, so new addresses are carried in the context.
pub fn conf_change(steps: BTreeMap<u64, ConfChangeType>, addresses: Vec<pb::Member>) -> ConfChangeV2 {
    let single = |(node_id, change_type)| ConfChangeSingle { node_id, change_type, ..Default::default() };
    ConfChangeV2 {
        changes: steps.into_iter().map(single).collect(),
        context: pb::Membership { members: addresses, ..Default::default() }.encode_to_vec().into(),
        ..Default::default()
    }
}

/// Returns the addresses that a change carries.
pub fn addresses(change: &ConfChangeV2) -> Result<Vec<pb::Member>, prost::DecodeError> {
    Ok(pb::Membership::decode(&change.context[..])?.members)
}

#[cfg(test)]
mod tests {
    use raft::eraftpb::ConfState;

    use super::*;

    fn member(replica_id: u64) -> pb::Member {
        pb::Member { replica_id, address: format!("replica-{replica_id}:9093"), ..Default::default() }
    }

    /// Plans changes to a group with voter 1 and learner 2, from which replica 3 was removed.
    fn plan_of(changes: &[(Op, u64)]) -> Result<ConfChangeV2> {
        let current = Configuration::default()
            .next(1, &ConfState::from((vec![1], vec![2, 3])), &[member(1), member(2), member(3)])
            .next(2, &ConfState::from((vec![1], vec![2])), &[]);
        let changes =
            changes.iter().map(|&(op, id)| pb::MemberChange { op: op.into(), member: Some(member(id)) }).collect();
        plan(&current, pb::ChangeMembershipRequest { expected_config_index: 2, changes, ..Default::default() })
    }

    #[test]
    fn impossible_changes_are_refused() {
        for (changes, problem) in [
            (vec![], "no changes"),
            (vec![(Op::Remove, 1)], "needs a voter"),
            (vec![(Op::Demote, 1)], "needs a voter"),
            (vec![(Op::AddLearner, 1)], "already a voter"),
            (vec![(Op::AddLearner, 3)], "never reused"),
            (vec![(Op::Promote, 4)], "not a member"),
            (vec![(Op::Promote, 2), (Op::Remove, 2)], "twice"),
            ((4..12).map(|id| (Op::AddLearner, id)).collect(), "at most 9"),
        ] {
            let error = plan_of(&changes).unwrap_err();
            assert!(error.message.contains(problem), "{changes:?}: {error}");
        }
    }

    #[test]
    fn a_new_address_does_not_promote_a_learner() {
        let change = plan_of(&[(Op::SetAddress, 2)]).unwrap();
        assert_eq!((change.changes[0].change_type, addresses(&change).unwrap()), (AddLearnerNode, vec![member(2)]));
    }
}
