//! The RPCs of `consensus.proto`, in declaration order.

mod connection;
mod events;
mod lifecycle;
mod propose;
mod snapshots;
mod stream;
mod subscribe;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::watch;
use tonic::{Request, Response, Status, Streaming};

use crate::group::Groups;
use crate::process::host::Lease;
use crate::{Backend, or_default, pb};
use lifecycle::Lifecycle;
use stream::Stream;

const DEFAULT_TIMEOUT_MS: u64 = 10_000;

type Answer<T> = Result<Response<T>, Status>;

pub struct Service {
    lifecycle: Arc<Lifecycle>,
    groups: Arc<Groups>,
    lease: Lease,
    /// Ends the current Propose stream.
    end_proposals: Mutex<watch::Sender<bool>>,
}

impl Service {
    pub fn new(backend: Box<dyn Backend>) -> Self {
        let groups = Arc::<Groups>::default();
        let lifecycle = Arc::new(Lifecycle::new(backend, groups.clone()));
        Self { lifecycle, groups, lease: Lease::default(), end_proposals: Mutex::default() }
    }
}

fn timeout(millis: u32) -> Duration {
    Duration::from_millis(or_default(millis, DEFAULT_TIMEOUT_MS))
}

#[tonic::async_trait]
impl pb::consensus_server::Consensus for Service {
    type WatchEventsStream = Stream<pb::Event>;
    type ProposeStream = Stream<pb::ProposeResponse>;
    type SubscribeStream = Stream<pb::SubscribeResponse>;
    type FetchSnapshotStream = Stream<pb::SnapshotPart>;

    async fn describe(&self, _: Request<pb::DescribeRequest>) -> Answer<pb::DescribeResponse> {
        Ok(self.lifecycle.describe().into())
    }

    async fn validate_config(&self, request: Request<pb::ValidateConfigRequest>) -> Answer<pb::ValidateConfigResponse> {
        let (_, diagnostics) = self.lifecycle.parse_options(&request.get_ref().backend_config);
        Ok(pb::ValidateConfigResponse { diagnostics }.into())
    }

    async fn start(&self, request: Request<pb::StartRequest>) -> Answer<pb::StartResponse> {
        let lease = Duration::from_millis(request.get_ref().host_lease_ms.into());
        let node = self.lifecycle.step(|plugin| plugin.start(request.into_inner())).await?;
        if !lease.is_zero() {
            tokio::spawn(self.lease.clone().enforce(lease, node.clone()));
        }
        // Logs are recovered by OpenGroup, so no positions are known yet.
        Ok(pb::StartResponse { groups: Vec::new(), bound_peer_address: node.transport.address().into() }.into())
    }

    async fn health(&self, _: Request<pb::HealthRequest>) -> Answer<pb::HealthResponse> {
        Ok(self.lifecycle.health().into())
    }

    async fn reload_peer_tls(&self, request: Request<pb::ReloadPeerTlsRequest>) -> Answer<pb::ReloadPeerTlsResponse> {
        self.lifecycle.node()?.transport.reload_tls(&request.into_inner().tls.unwrap_or_default())?;
        Ok(pb::ReloadPeerTlsResponse {}.into())
    }

    async fn stop(&self, request: Request<pb::StopRequest>) -> Answer<pb::StopResponse> {
        self.lifecycle.stop(request.into_inner()).await?;
        Ok(pb::StopResponse {}.into())
    }

    async fn open_group(&self, request: Request<pb::OpenGroupRequest>) -> Answer<pb::OpenGroupResponse> {
        let request = request.into_inner();
        let open = self.lifecycle.step(|plugin| plugin.node()?.open_group(&*plugin.backend, request));
        let group = self.lease.renew_during(open).await?;
        Ok(pb::OpenGroupResponse {
            position: Some(group.position()),
            membership: Some(group.view().membership.clone()),
        }
        .into())
    }

    async fn close_group(&self, request: Request<pb::CloseGroupRequest>) -> Answer<pb::CloseGroupResponse> {
        self.lifecycle.step(move |plugin| plugin.node()?.close_group(request.get_ref().group_id)).await?;
        Ok(pb::CloseGroupResponse {}.into())
    }

    async fn destroy_group(&self, request: Request<pb::DestroyGroupRequest>) -> Answer<pb::DestroyGroupResponse> {
        self.lifecycle.step(move |plugin| plugin.node()?.destroy_group(request.get_ref().group_id)).await?;
        Ok(pb::DestroyGroupResponse {}.into())
    }

    async fn list_groups(&self, _: Request<pb::ListGroupsRequest>) -> Answer<pb::ListGroupsResponse> {
        Ok(pb::ListGroupsResponse { groups: self.groups.all().iter().map(|group| group.position()).collect() }.into())
    }

    async fn leader_for(&self, request: Request<pb::LeaderForRequest>) -> Answer<pb::LeaderForResponse> {
        let group = self.groups.get(request.get_ref().group_id)?;
        Ok(pb::LeaderForResponse { leadership: Some(group.view().leadership(group.id)) }.into())
    }

    async fn watch_events(&self, request: Request<pb::WatchEventsRequest>) -> Answer<Self::WatchEventsStream> {
        Ok(stream::spawn(|sink| events::watch(self.groups.clone(), request.into_inner().group_ids, sink)).into())
    }

    async fn transfer_leadership(
        &self,
        request: Request<pb::TransferLeadershipRequest>,
    ) -> Answer<pb::TransferLeadershipResponse> {
        let request = request.into_inner();
        let (group, timeout) = (self.groups.get(request.group_id)?, timeout(request.timeout_ms));
        let target = Some(request.target_replica_id).filter(|&id| id != 0);
        let new_term =
            group.ask_leader(timeout, move |replica, reply| replica.transfer_leadership(target, reply)).await?;
        Ok(pb::TransferLeadershipResponse { new_term }.into())
    }

    async fn propose(&self, request: Request<Streaming<pb::ProposeRequest>>) -> Answer<Self::ProposeStream> {
        Ok(propose::open(self, request.into_inner()).await.into())
    }

    async fn subscribe(&self, request: Request<pb::SubscribeRequest>) -> Answer<Self::SubscribeStream> {
        let group = self.groups.get(request.get_ref().group_id)?;
        Ok(stream::spawn(|sink| subscribe::deliver(group, request.into_inner(), sink)).into())
    }

    async fn read_index(&self, request: Request<pb::ReadIndexRequest>) -> Answer<pb::ReadIndexResponse> {
        let request = request.into_inner();
        let (group, timeout) = (self.groups.get(request.group_id)?, timeout(request.timeout_ms));
        Ok(group.ask_leader(timeout, |replica, reply| replica.read_index(reply)).await?.into())
    }

    async fn save_snapshot(&self, request: Request<Streaming<pb::SnapshotPart>>) -> Answer<pb::SaveSnapshotResponse> {
        Ok(snapshots::save(&self.groups, request.into_inner()).await?.into())
    }

    async fn fetch_snapshot(&self, request: Request<pb::FetchSnapshotRequest>) -> Answer<Self::FetchSnapshotStream> {
        let group = self.groups.get(request.get_ref().group_id)?;
        Ok(stream::spawn(|sink| snapshots::fetch(group, request.get_ref().min_index, sink)).into())
    }

    async fn get_membership(&self, request: Request<pb::GetMembershipRequest>) -> Answer<pb::GetMembershipResponse> {
        // The published view may not yet include a change that was just acknowledged.
        let membership = self.groups.get(request.get_ref().group_id)?.call(|driver| Ok(driver.membership())).await?;
        Ok(pb::GetMembershipResponse { membership: Some(membership) }.into())
    }

    async fn change_membership(
        &self,
        request: Request<pb::ChangeMembershipRequest>,
    ) -> Answer<pb::ChangeMembershipResponse> {
        let request = request.into_inner();
        let (group, timeout) = (self.groups.get(request.group_id)?, timeout(request.timeout_ms));
        let membership = group.ask_leader(timeout, |replica, reply| replica.change_membership(request, reply)).await?;
        Ok(pb::ChangeMembershipResponse { membership: Some(membership) }.into())
    }

    async fn get_status(&self, request: Request<pb::GetStatusRequest>) -> Answer<pb::GetStatusResponse> {
        let pb::GetStatusRequest { mut group_ids, include_peers } = request.into_inner();
        if group_ids.is_empty() {
            group_ids = self.groups.all().iter().map(|group| group.id).collect();
        }
        group_ids.sort_unstable();
        let mut groups = Vec::new();
        for id in group_ids {
            groups.push(self.groups.get(id)?.call(move |driver| Ok(driver.status(include_peers))).await?);
        }
        Ok(pb::GetStatusResponse { groups }.into())
    }

    async fn get_metrics(&self, _: Request<pb::GetMetricsRequest>) -> Answer<pb::GetMetricsResponse> {
        let metrics = self.groups.all().into_iter().map(|group| pb::Metric {
            name: "log_syncs_total".into(), // the name that `quorate compare` reads
            counter: true,
            value: group.storage.writer_status().syncs.total as f64,
            labels: [("group".into(), group.id.to_string())].into(),
        });
        Ok(pb::GetMetricsResponse { metrics: metrics.collect() }.into())
    }
}
