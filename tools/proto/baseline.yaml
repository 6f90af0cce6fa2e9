file:
  - name: consensus/consensuspb/consensus.proto
    package: consensus.v1
    messageType:
      - name: Error
        field:
          - name: code
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.ErrorCode
            jsonName: code
          - name: message
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: message
          - name: group_id
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: leader_replica_id
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: leaderReplicaId
          - name: term
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
          - name: retry_after_ms
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: retryAfterMs
          - name: store_problem_kind
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.StoreProblemKind
            jsonName: storeProblemKind
      - name: DescribeRequest
        field:
          - name: host_version
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: hostVersion
          - name: host_contract_minor
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: hostContractMinor
      - name: DescribeResponse
        field:
          - name: backend
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: backend
          - name: version
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: version
          - name: contract_minor
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: contractMinor
          - name: capabilities
            number: 4
            label: LABEL_REPEATED
            type: TYPE_ENUM
            typeName: .consensus.v1.Capability
            jsonName: capabilities
          - name: limits
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Limits
            jsonName: limits
          - name: config_json_schema
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: configJsonSchema
          - name: peer_protocol
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: peerProtocol
      - name: Limits
        field:
          - name: max_groups
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: maxGroups
          - name: max_members
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: maxMembers
          - name: max_proposal_bytes
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: maxProposalBytes
          - name: max_inflight_proposals
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: maxInflightProposals
          - name: max_inflight_bytes
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: maxInflightBytes
      - name: ValidateConfigRequest
        field:
          - name: backend_config
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: backendConfig
      - name: ValidateConfigResponse
        field:
          - name: diagnostics
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Diagnostic
            jsonName: diagnostics
      - name: Diagnostic
        field:
          - name: error
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: error
          - name: path
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: path
          - name: message
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: message
      - name: StartRequest
        field:
          - name: cluster_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: clusterId
          - name: replica_id
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: replicaId
          - name: broker_id
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: brokerId
          - name: data_dir
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: dataDir
          - name: peer
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.PeerEndpoint
            jsonName: peer
          - name: backend_config
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: backendConfig
          - name: timing
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Timing
            jsonName: timing
          - name: host_session_id
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: hostSessionId
          - name: host_lease_ms
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: hostLeaseMs
          - name: required
            number: 10
            label: LABEL_REPEATED
            type: TYPE_ENUM
            typeName: .consensus.v1.Capability
            jsonName: required
      - name: PeerEndpoint
        field:
          - name: listen_address
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: listenAddress
          - name: advertise_address
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: advertiseAddress
          - name: tls
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.PeerTLS
            jsonName: tls
      - name: PeerTLS
        field:
          - name: ca_pem
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: caPem
          - name: cert_pem
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: certPem
          - name: key_pem
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: keyPem
          - name: server_name
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: serverName
          - name: allowed_sans
            number: 5
            label: LABEL_REPEATED
            type: TYPE_STRING
            jsonName: allowedSans
          - name: min_version
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: minVersion
      - name: Timing
        field:
          - name: heartbeat_ms
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: heartbeatMs
          - name: election_timeout_ms
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: electionTimeoutMs
          - name: leader_lease_ms
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: leaderLeaseMs
      - name: StartResponse
        field:
          - name: groups
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.GroupPosition
            jsonName: groups
          - name: bound_peer_address
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: boundPeerAddress
      - name: GroupPosition
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: first_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: firstIndex
          - name: last_index
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: lastIndex
          - name: snapshot_index
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: snapshotIndex
          - name: term
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
      - name: HealthRequest
      - name: HealthResponse
        field:
          - name: state
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.HealthResponse.State
            jsonName: state
          - name: max_loop_age_ms
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: maxLoopAgeMs
          - name: current_sync_ms
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: currentSyncMs
          - name: detail
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: detail
          - name: store_problem
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: storeProblem
          - name: store_problem_kind
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.StoreProblemKind
            jsonName: storeProblemKind
        enumType:
          - name: State
            value:
              - name: STATE_UNSPECIFIED
                number: 0
              - name: STATE_STARTING
                number: 1
              - name: STATE_RUNNING
                number: 2
              - name: STATE_STOPPING
                number: 3
              - name: STATE_FAILED
                number: 4
      - name: StopRequest
        field:
          - name: grace_ms
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: graceMs
          - name: transfer_leadership
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: transferLeadership
      - name: StopResponse
      - name: ReloadPeerTLSRequest
        field:
          - name: tls
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.PeerTLS
            jsonName: tls
      - name: ReloadPeerTLSResponse
      - name: Member
        field:
          - name: replica_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: replicaId
          - name: broker_id
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: brokerId
          - name: address
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: address
          - name: role
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.MemberRole
            jsonName: role
      - name: Membership
        field:
          - name: members
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Member
            jsonName: members
          - name: outgoing_voters
            number: 2
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Member
            jsonName: outgoingVoters
          - name: config_index
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: configIndex
          - name: pending
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: pending
      - name: OpenGroupRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: name
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: name
          - name: mode
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.OpenMode
            jsonName: mode
          - name: initial_members
            number: 4
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Member
            jsonName: initialMembers
          - name: tuning
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.GroupTuning
            jsonName: tuning
      - name: GroupTuning
        field:
          - name: retain_entries
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: retainEntries
          - name: retain_bytes
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: retainBytes
          - name: snapshot_request_entries
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: snapshotRequestEntries
          - name: snapshot_request_bytes
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: snapshotRequestBytes
      - name: OpenGroupResponse
        field:
          - name: position
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.GroupPosition
            jsonName: position
          - name: membership
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Membership
            jsonName: membership
      - name: CloseGroupRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
      - name: CloseGroupResponse
      - name: DestroyGroupRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: ended
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: ended
      - name: DestroyGroupResponse
      - name: ListGroupsRequest
      - name: ListGroupsResponse
        field:
          - name: groups
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.GroupPosition
            jsonName: groups
      - name: GetMembershipRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
      - name: GetMembershipResponse
        field:
          - name: membership
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Membership
            jsonName: membership
      - name: ChangeMembershipRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: expected_config_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: expectedConfigIndex
          - name: changes
            number: 3
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.MemberChange
            jsonName: changes
          - name: timeout_ms
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: timeoutMs
      - name: MemberChange
        field:
          - name: op
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.MemberChange.Op
            jsonName: op
          - name: member
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Member
            jsonName: member
        enumType:
          - name: Op
            value:
              - name: OP_UNSPECIFIED
                number: 0
              - name: OP_ADD_LEARNER
                number: 1
              - name: OP_PROMOTE
                number: 2
              - name: OP_DEMOTE
                number: 3
              - name: OP_REMOVE
                number: 4
              - name: OP_SET_ADDRESS
                number: 5
      - name: ChangeMembershipResponse
        field:
          - name: membership
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Membership
            jsonName: membership
      - name: Leadership
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: term
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
          - name: leader_replica_id
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: leaderReplicaId
          - name: leader_broker_id
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: leaderBrokerId
          - name: leader_address
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: leaderAddress
          - name: role
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.Role
            jsonName: role
          - name: ready_index
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: readyIndex
      - name: LeaderForRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
      - name: LeaderForResponse
        field:
          - name: leadership
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Leadership
            jsonName: leadership
      - name: WatchEventsRequest
        field:
          - name: group_ids
            number: 1
            label: LABEL_REPEATED
            type: TYPE_UINT64
            jsonName: groupIds
      - name: Event
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: leadership
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Leadership
            oneofIndex: 0
            jsonName: leadership
          - name: snapshot_requested
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.SnapshotRequested
            oneofIndex: 0
            jsonName: snapshotRequested
          - name: membership
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Membership
            oneofIndex: 0
            jsonName: membership
          - name: group_failed
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Error
            oneofIndex: 0
            jsonName: groupFailed
        oneofDecl:
          - name: event
      - name: SnapshotRequested
        field:
          - name: min_index
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: minIndex
          - name: reason
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: reason
      - name: TransferLeadershipRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: target_replica_id
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: targetReplicaId
          - name: timeout_ms
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: timeoutMs
      - name: TransferLeadershipResponse
        field:
          - name: new_term
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: newTerm
      - name: ProposeRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: expected_term
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: expectedTerm
          - name: sequence
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: sequence
          - name: data
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: data
      - name: ProposeResponse
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: term
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
          - name: sequence
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: sequence
          - name: appended_index
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            oneofIndex: 0
            jsonName: appendedIndex
          - name: outcome
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Result
            oneofIndex: 0
            jsonName: outcome
          - name: window
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Window
            oneofIndex: 0
            jsonName: window
        oneofDecl:
          - name: result
      - name: Result
        field:
          - name: outcome
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.Outcome
            jsonName: outcome
          - name: index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: index
          - name: error
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Error
            jsonName: error
      - name: Window
        field:
          - name: max_inflight_proposals
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: maxInflightProposals
          - name: max_inflight_bytes
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: maxInflightBytes
          - name: positions
            number: 3
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.SequencePosition
            jsonName: positions
      - name: SequencePosition
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: term
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
          - name: last_sequence
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: lastSequence
      - name: SubscribeRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: from_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: fromIndex
          - name: max_batch_bytes
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: maxBatchBytes
          - name: abridge_from_bytes
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: abridgeFromBytes
      - name: SubscribeResponse
        field:
          - name: batch
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.EntryBatch
            oneofIndex: 0
            jsonName: batch
          - name: snapshot
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.SnapshotMeta
            oneofIndex: 0
            jsonName: snapshot
        oneofDecl:
          - name: item
      - name: Entry
        field:
          - name: index
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: index
          - name: term
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
          - name: kind
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_ENUM
            typeName: .consensus.v1.EntryKind
            jsonName: kind
          - name: data
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: data
          - name: omitted_bytes
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: omittedBytes
          - name: omitted_crc
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_FIXED32
            jsonName: omittedCrc
      - name: EntryBatch
        field:
          - name: entries
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Entry
            jsonName: entries
          - name: commit_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: commitIndex
      - name: ReadIndexRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: timeout_ms
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: timeoutMs
      - name: ReadIndexResponse
        field:
          - name: index
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: index
          - name: term
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
      - name: SnapshotMeta
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: index
          - name: term
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: term
          - name: size
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: size
          - name: sha256
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: sha256
          - name: format
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: format
      - name: SnapshotPart
        field:
          - name: header
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.SnapshotMeta
            oneofIndex: 0
            jsonName: header
          - name: chunk
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            oneofIndex: 0
            jsonName: chunk
          - name: trailer
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.SnapshotMeta
            oneofIndex: 0
            jsonName: trailer
        oneofDecl:
          - name: part
      - name: SaveSnapshotResponse
        field:
          - name: stored_index
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: storedIndex
          - name: first_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: firstIndex
      - name: FetchSnapshotRequest
        field:
          - name: group_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: groupId
          - name: min_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: minIndex
      - name: GetStatusRequest
        field:
          - name: group_ids
            number: 1
            label: LABEL_REPEATED
            type: TYPE_UINT64
            jsonName: groupIds
          - name: include_peers
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: includePeers
      - name: GetStatusResponse
        field:
          - name: groups
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.GroupStatus
            jsonName: groups
      - name: GroupStatus
        field:
          - name: leadership
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Leadership
            jsonName: leadership
          - name: first_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: firstIndex
          - name: last_index
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: lastIndex
          - name: commit_index
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: commitIndex
          - name: delivered_index
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: deliveredIndex
          - name: snapshot_index
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: snapshotIndex
          - name: log_bytes
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: logBytes
          - name: proposals_inflight
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: proposalsInflight
          - name: committed_total
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: committedTotal
          - name: rejected_total
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: rejectedTotal
          - name: unknown_total
            number: 11
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: unknownTotal
          - name: leader_changes_total
            number: 12
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: leaderChangesTotal
          - name: fsync
            number: 13
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Latency
            jsonName: fsync
          - name: commit
            number: 14
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Latency
            jsonName: commit
          - name: peers
            number: 15
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.PeerStatus
            jsonName: peers
      - name: PeerStatus
        field:
          - name: replica_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: replicaId
          - name: match_index
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: matchIndex
          - name: next_index
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: nextIndex
          - name: inflight_messages
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: inflightMessages
          - name: send_queue_length
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: sendQueueLength
          - name: send_queue_dropped_total
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: sendQueueDroppedTotal
          - name: last_contact_ms
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: lastContactMs
          - name: state
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: state
      - name: Latency
        field:
          - name: count
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: count
          - name: p50_us
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: p50Us
          - name: p99_us
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: p99Us
          - name: max_us
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: maxUs
      - name: GetMetricsRequest
      - name: GetMetricsResponse
        field:
          - name: metrics
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Metric
            jsonName: metrics
      - name: Metric
        field:
          - name: name
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: name
          - name: counter
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: counter
          - name: value
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_DOUBLE
            jsonName: value
          - name: labels
            number: 4
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .consensus.v1.Metric.LabelsEntry
            jsonName: labels
        nestedType:
          - name: LabelsEntry
            field:
              - name: key
                number: 1
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: key
              - name: value
                number: 2
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: value
            options:
              mapEntry: true
    enumType:
      - name: ErrorCode
        value:
          - name: ERROR_CODE_UNSPECIFIED
            number: 0
          - name: ERROR_CODE_NOT_LEADER
            number: 1
          - name: ERROR_CODE_TERM_MISMATCH
            number: 2
          - name: ERROR_CODE_LEADER_NOT_READY
            number: 3
          - name: ERROR_CODE_OUT_OF_SEQUENCE
            number: 4
          - name: ERROR_CODE_OVERLOADED
            number: 5
          - name: ERROR_CODE_TOO_LARGE
            number: 6
          - name: ERROR_CODE_TRANSFER_PENDING
            number: 7
          - name: ERROR_CODE_LEADERSHIP_LOST
            number: 8
          - name: ERROR_CODE_TIMEOUT
            number: 9
          - name: ERROR_CODE_GROUP_NOT_FOUND
            number: 10
          - name: ERROR_CODE_GROUP_EXISTS
            number: 11
          - name: ERROR_CODE_GROUP_LIMIT
            number: 12
          - name: ERROR_CODE_AHEAD_OF_LOG
            number: 13
          - name: ERROR_CODE_SNAPSHOT_INVALID
            number: 14
          - name: ERROR_CODE_SNAPSHOT_STALE
            number: 15
          - name: ERROR_CODE_CONFIG_CHANGE_PENDING
            number: 16
          - name: ERROR_CODE_STALE_CONFIG
            number: 17
          - name: ERROR_CODE_NO_QUORUM
            number: 18
          - name: ERROR_CODE_UNSUPPORTED
            number: 19
          - name: ERROR_CODE_STORAGE_FAILED
            number: 20
          - name: ERROR_CODE_DATA_DIR_LOCKED
            number: 21
          - name: ERROR_CODE_DATA_INCOMPATIBLE
            number: 22
          - name: ERROR_CODE_INVALID_ARGUMENT
            number: 23
          - name: ERROR_CODE_SHUTTING_DOWN
            number: 24
          - name: ERROR_CODE_INTERNAL
            number: 25
          - name: ERROR_CODE_COMPACTED
            number: 26
          - name: ERROR_CODE_NO_SNAPSHOT
            number: 27
          - name: ERROR_CODE_UNAVAILABLE
            number: 28
          - name: ERROR_CODE_STORE_UNREACHABLE
            number: 29
      - name: StoreProblemKind
        value:
          - name: STORE_PROBLEM_KIND_UNSPECIFIED
            number: 0
          - name: STORE_PROBLEM_KIND_UNREACHABLE
            number: 1
          - name: STORE_PROBLEM_KIND_SLOW
            number: 2
          - name: STORE_PROBLEM_KIND_REFUSING
            number: 3
          - name: STORE_PROBLEM_KIND_DAMAGED
            number: 4
          - name: STORE_PROBLEM_KIND_LOST
            number: 5
      - name: Capability
        value:
          - name: CAPABILITY_UNSPECIFIED
            number: 0
          - name: CAPABILITY_MULTI_GROUP
            number: 1
          - name: CAPABILITY_LEARNERS
            number: 2
          - name: CAPABILITY_JOINT_CONSENSUS
            number: 3
          - name: CAPABILITY_LEADER_TRANSFER
            number: 4
          - name: CAPABILITY_FOLLOWER_READ_INDEX
            number: 5
          - name: CAPABILITY_PRE_VOTE
            number: 6
          - name: CAPABILITY_CHECK_QUORUM
            number: 7
          - name: CAPABILITY_APPEND_NOTIFY
            number: 8
          - name: CAPABILITY_TLS_RELOAD
            number: 9
          - name: CAPABILITY_WITNESS
            number: 10
          - name: CAPABILITY_GROUP_QUIESCE
            number: 11
          - name: CAPABILITY_EXTERNAL_STORE
            number: 12
      - name: MemberRole
        value:
          - name: MEMBER_ROLE_UNSPECIFIED
            number: 0
          - name: MEMBER_ROLE_VOTER
            number: 1
          - name: MEMBER_ROLE_LEARNER
            number: 2
          - name: MEMBER_ROLE_WITNESS
            number: 3
      - name: OpenMode
        value:
          - name: OPEN_MODE_UNSPECIFIED
            number: 0
          - name: OPEN_MODE_BOOTSTRAP
            number: 1
          - name: OPEN_MODE_JOIN
            number: 2
          - name: OPEN_MODE_RECOVER
            number: 3
      - name: Role
        value:
          - name: ROLE_UNSPECIFIED
            number: 0
          - name: ROLE_FOLLOWER
            number: 1
          - name: ROLE_CANDIDATE
            number: 2
          - name: ROLE_LEADER
            number: 3
          - name: ROLE_LEADER_READY
            number: 4
          - name: ROLE_LEARNER
            number: 5
          - name: ROLE_REMOVED
            number: 6
      - name: Outcome
        value:
          - name: OUTCOME_UNSPECIFIED
            number: 0
          - name: OUTCOME_COMMITTED
            number: 1
          - name: OUTCOME_REJECTED
            number: 2
          - name: OUTCOME_UNKNOWN
            number: 3
      - name: EntryKind
        value:
          - name: ENTRY_KIND_UNSPECIFIED
            number: 0
          - name: ENTRY_KIND_DATA
            number: 1
          - name: ENTRY_KIND_INTERNAL
            number: 2
    service:
      - name: Consensus
        method:
          - name: Describe
            inputType: .consensus.v1.DescribeRequest
            outputType: .consensus.v1.DescribeResponse
          - name: ValidateConfig
            inputType: .consensus.v1.ValidateConfigRequest
            outputType: .consensus.v1.ValidateConfigResponse
          - name: Start
            inputType: .consensus.v1.StartRequest
            outputType: .consensus.v1.StartResponse
          - name: Health
            inputType: .consensus.v1.HealthRequest
            outputType: .consensus.v1.HealthResponse
          - name: ReloadPeerTLS
            inputType: .consensus.v1.ReloadPeerTLSRequest
            outputType: .consensus.v1.ReloadPeerTLSResponse
          - name: Stop
            inputType: .consensus.v1.StopRequest
            outputType: .consensus.v1.StopResponse
          - name: OpenGroup
            inputType: .consensus.v1.OpenGroupRequest
            outputType: .consensus.v1.OpenGroupResponse
          - name: CloseGroup
            inputType: .consensus.v1.CloseGroupRequest
            outputType: .consensus.v1.CloseGroupResponse
          - name: DestroyGroup
            inputType: .consensus.v1.DestroyGroupRequest
            outputType: .consensus.v1.DestroyGroupResponse
          - name: ListGroups
            inputType: .consensus.v1.ListGroupsRequest
            outputType: .consensus.v1.ListGroupsResponse
          - name: LeaderFor
            inputType: .consensus.v1.LeaderForRequest
            outputType: .consensus.v1.LeaderForResponse
          - name: WatchEvents
            inputType: .consensus.v1.WatchEventsRequest
            outputType: .consensus.v1.Event
            serverStreaming: true
          - name: TransferLeadership
            inputType: .consensus.v1.TransferLeadershipRequest
            outputType: .consensus.v1.TransferLeadershipResponse
          - name: Propose
            inputType: .consensus.v1.ProposeRequest
            outputType: .consensus.v1.ProposeResponse
            clientStreaming: true
            serverStreaming: true
          - name: Subscribe
            inputType: .consensus.v1.SubscribeRequest
            outputType: .consensus.v1.SubscribeResponse
            serverStreaming: true
          - name: ReadIndex
            inputType: .consensus.v1.ReadIndexRequest
            outputType: .consensus.v1.ReadIndexResponse
          - name: SaveSnapshot
            inputType: .consensus.v1.SnapshotPart
            outputType: .consensus.v1.SaveSnapshotResponse
            clientStreaming: true
          - name: FetchSnapshot
            inputType: .consensus.v1.FetchSnapshotRequest
            outputType: .consensus.v1.SnapshotPart
            serverStreaming: true
          - name: GetMembership
            inputType: .consensus.v1.GetMembershipRequest
            outputType: .consensus.v1.GetMembershipResponse
          - name: ChangeMembership
            inputType: .consensus.v1.ChangeMembershipRequest
            outputType: .consensus.v1.ChangeMembershipResponse
          - name: GetStatus
            inputType: .consensus.v1.GetStatusRequest
            outputType: .consensus.v1.GetStatusResponse
          - name: GetMetrics
            inputType: .consensus.v1.GetMetricsRequest
            outputType: .consensus.v1.GetMetricsResponse
    options:
      goPackage: github.com/quorate/quorate/consensus/consensuspb;consensuspb
    syntax: proto3
    bufExtension:
      isImport: false
      isSyntaxUnspecified: false
  - name: core/cluster/metadata/metadatapb/records.proto
    package: quorate.metadata.v1
    messageType:
      - name: RecordBatch
        field:
          - name: records
            number: 1
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Record
            jsonName: records
      - name: Record
        field:
          - name: register_broker
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.RegisterBroker
            oneofIndex: 0
            jsonName: registerBroker
          - name: broker_change
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.BrokerChange
            oneofIndex: 0
            jsonName: brokerChange
          - name: unregister_broker
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.UnregisterBroker
            oneofIndex: 0
            jsonName: unregisterBroker
          - name: topic
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Topic
            oneofIndex: 0
            jsonName: topic
          - name: partition
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Partition
            oneofIndex: 0
            jsonName: partition
          - name: partition_change
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.PartitionChange
            oneofIndex: 0
            jsonName: partitionChange
          - name: remove_topic
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.RemoveTopic
            oneofIndex: 0
            jsonName: removeTopic
          - name: config
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Config
            oneofIndex: 0
            jsonName: config
          - name: producer_ids
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.ProducerIds
            oneofIndex: 0
            jsonName: producerIds
          - name: cluster
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Cluster
            oneofIndex: 0
            jsonName: cluster
          - name: broker_epoch
            number: 11
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.BrokerEpoch
            oneofIndex: 0
            jsonName: brokerEpoch
          - name: replica_id
            number: 12
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.ReplicaId
            oneofIndex: 0
            jsonName: replicaId
          - name: feature_level
            number: 13
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.FeatureLevel
            oneofIndex: 0
            jsonName: featureLevel
          - name: scram_credential
            number: 14
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.ScramCredential
            oneofIndex: 0
            jsonName: scramCredential
          - name: acl
            number: 15
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Acl
            oneofIndex: 0
            jsonName: acl
          - name: client_quota
            number: 16
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.ClientQuota
            oneofIndex: 0
            jsonName: clientQuota
          - name: switch
            number: 17
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Switch
            oneofIndex: 0
            jsonName: switch
          - name: offers
            number: 18
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Offers
            oneofIndex: 0
            jsonName: offers
          - name: loglet
            number: 19
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Loglet
            oneofIndex: 0
            jsonName: loglet
          - name: remove_loglet
            number: 20
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.RemoveLoglet
            oneofIndex: 0
            jsonName: removeLoglet
          - name: loglet_id
            number: 21
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.LogletId
            oneofIndex: 0
            jsonName: logletId
          - name: tombstone
            number: 22
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Tombstone
            oneofIndex: 0
            jsonName: tombstone
          - name: tier
            number: 23
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Tier
            oneofIndex: 0
            jsonName: tier
          - name: tier_era
            number: 24
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.TierEra
            oneofIndex: 0
            jsonName: tierEra
          - name: tier_purge
            number: 25
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.TierPurge
            oneofIndex: 0
            jsonName: tierPurge
          - name: mirror
            number: 26
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Mirror
            oneofIndex: 0
            jsonName: mirror
          - name: mirror_topic
            number: 27
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.MirrorTopic
            oneofIndex: 0
            jsonName: mirrorTopic
          - name: mirror_position
            number: 28
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.MirrorPosition
            oneofIndex: 0
            jsonName: mirrorPosition
          - name: mirror_mark
            number: 29
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.MirrorMark
            oneofIndex: 0
            jsonName: mirrorMark
        oneofDecl:
          - name: kind
      - name: Endpoint
        field:
          - name: name
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: name
          - name: host
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: host
          - name: port
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: port
          - name: security
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: security
      - name: RegisterBroker
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: id
          - name: epoch
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: epoch
          - name: incarnation
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: incarnation
          - name: rack
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: rack
          - name: listeners
            number: 5
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Endpoint
            jsonName: listeners
          - name: cluster
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Endpoint
            jsonName: cluster
          - name: fenced
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: fenced
          - name: in_controlled_shutdown
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: inControlledShutdown
          - name: replica
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: replica
          - name: feature_level
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: featureLevel
          - name: stamp
            number: 11
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: stamp
          - name: directory
            number: 12
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: directory
          - name: sidelined
            number: 13
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: sidelined
          - name: sidelinings
            number: 14
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: sidelinings
      - name: BrokerChange
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: id
          - name: epoch
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: epoch
          - name: fenced
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            oneofIndex: 0
            jsonName: fenced
            proto3Optional: true
          - name: in_controlled_shutdown
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            oneofIndex: 1
            jsonName: inControlledShutdown
            proto3Optional: true
          - name: stamp
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: stamp
          - name: directory
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: directory
          - name: sidelined
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            oneofIndex: 2
            jsonName: sidelined
            proto3Optional: true
          - name: sidelinings
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: sidelinings
        oneofDecl:
          - name: _fenced
          - name: _in_controlled_shutdown
          - name: _sidelined
      - name: UnregisterBroker
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: id
          - name: epoch
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: epoch
      - name: Topic
        field:
          - name: name
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: name
          - name: id
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: id
      - name: Partition
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: partition
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: partition
          - name: replicas
            number: 3
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: replicas
          - name: isr
            number: 4
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: isr
          - name: leader
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: leader
          - name: leader_epoch
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: leaderEpoch
          - name: partition_epoch
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: partitionEpoch
          - name: reassignment
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Reassignment
            jsonName: reassignment
          - name: unclean_epoch
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: uncleanEpoch
          - name: slot
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Slot
            jsonName: slot
          - name: elr
            number: 11
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: elr
          - name: birth
            number: 12
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: birth
      - name: Eligible
        field:
          - name: replicas
            number: 1
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: replicas
      - name: Reassignment
        field:
          - name: adding
            number: 1
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: adding
          - name: removing
            number: 2
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: removing
      - name: PartitionChange
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: partition
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: partition
          - name: leader
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            oneofIndex: 0
            jsonName: leader
            proto3Optional: true
          - name: isr
            number: 4
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: isr
          - name: replicas
            number: 5
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: replicas
          - name: reassignment
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Reassignment
            jsonName: reassignment
          - name: unclean
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: unclean
          - name: slot
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Slot
            jsonName: slot
          - name: min_leader_epoch
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: minLeaderEpoch
          - name: elr
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Eligible
            jsonName: elr
        oneofDecl:
          - name: _leader
      - name: RemoveTopic
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: id
      - name: Config
        field:
          - name: resource_type
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: resourceType
          - name: resource_name
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: resourceName
          - name: name
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: name
          - name: value
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            oneofIndex: 0
            jsonName: value
            proto3Optional: true
        oneofDecl:
          - name: _value
      - name: ProducerIds
        field:
          - name: broker_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: brokerId
          - name: broker_epoch
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: brokerEpoch
          - name: next_producer_id
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: nextProducerId
      - name: Cluster
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: id
          - name: founding
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: founding
      - name: BrokerEpoch
        field:
          - name: next
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: next
      - name: ReplicaId
        field:
          - name: next
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: next
      - name: FeatureLevel
        field:
          - name: level
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: level
      - name: ScramCredential
        field:
          - name: user
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: user
          - name: mechanism
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: mechanism
          - name: salt
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: salt
          - name: stored_key
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: storedKey
          - name: server_key
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: serverKey
          - name: iterations
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: iterations
          - name: remove
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: remove
      - name: Acl
        field:
          - name: resource_type
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: resourceType
          - name: pattern_type
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: patternType
          - name: resource_name
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: resourceName
          - name: principal
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: principal
          - name: host
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: host
          - name: operation
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: operation
          - name: permission
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: permission
          - name: remove
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: remove
      - name: ClientQuota
        field:
          - name: user_scope
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: userScope
          - name: user
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: user
          - name: client_id_scope
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: clientIdScope
          - name: client_id
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: clientId
          - name: key
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: key
          - name: rate
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_DOUBLE
            jsonName: rate
      - name: Switch
        field:
          - name: generation
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: generation
          - name: highest
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: highest
          - name: step
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: step
          - name: from
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: from
          - name: to
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: to
          - name: members
            number: 6
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Switch.Member
            jsonName: members
          - name: wishes
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_FIXED64
            jsonName: wishes
          - name: failures
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: failures
          - name: given_up
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: givenUp
        nestedType:
          - name: Member
            field:
              - name: replica
                number: 1
                label: LABEL_OPTIONAL
                type: TYPE_UINT64
                jsonName: replica
              - name: broker
                number: 2
                label: LABEL_OPTIONAL
                type: TYPE_INT32
                jsonName: broker
              - name: address
                number: 3
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: address
              - name: role
                number: 4
                label: LABEL_OPTIONAL
                type: TYPE_INT32
                jsonName: role
      - name: Offers
        field:
          - name: broker
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: broker
          - name: offers
            number: 2
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Offers.Offer
            jsonName: offers
        nestedType:
          - name: Offer
            field:
              - name: backend
                number: 1
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: backend
              - name: address
                number: 2
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: address
              - name: max_groups
                number: 3
                label: LABEL_OPTIONAL
                type: TYPE_INT32
                jsonName: maxGroups
              - name: unable
                number: 4
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: unable
              - name: trouble
                number: 5
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: trouble
              - name: max_members
                number: 6
                label: LABEL_OPTIONAL
                type: TYPE_INT32
                jsonName: maxMembers
              - name: plugin
                number: 7
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: plugin
      - name: Loglet
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: id
          - name: backend
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: backend
          - name: members
            number: 3
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Loglet.Member
            jsonName: members
          - name: terms
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: terms
          - name: leader
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: leader
          - name: in_sync
            number: 6
            label: LABEL_REPEATED
            type: TYPE_INT32
            jsonName: inSync
          - name: formed
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: formed
          - name: returning
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: returning
          - name: ending
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: ending
          - name: slots
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: slots
        nestedType:
          - name: Member
            field:
              - name: replica
                number: 1
                label: LABEL_OPTIONAL
                type: TYPE_UINT64
                jsonName: replica
              - name: broker
                number: 2
                label: LABEL_OPTIONAL
                type: TYPE_INT32
                jsonName: broker
              - name: address
                number: 3
                label: LABEL_OPTIONAL
                type: TYPE_STRING
                jsonName: address
      - name: RemoveLoglet
        field:
          - name: id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: id
      - name: LogletId
        field:
          - name: next
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: next
      - name: Slot
        field:
          - name: loglet
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_UINT64
            jsonName: loglet
          - name: stage
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: stage
          - name: number
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_UINT32
            jsonName: number
          - name: offset
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: offset
      - name: Tombstone
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: partition
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_SINT32
            jsonName: partition
          - name: broker
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: broker
          - name: partition_epoch
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: partitionEpoch
      - name: Tier
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: partition
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: partition
          - name: era
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: era
          - name: version
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: version
          - name: off
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: off
          - name: start
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: start
          - name: end
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: end
          - name: chunk
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: chunk
          - name: data_bytes
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: dataBytes
          - name: trailer_bytes
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: trailerBytes
          - name: bytes
            number: 11
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: bytes
          - name: newest
            number: 12
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: newest
          - name: epochs
            number: 13
            label: LABEL_REPEATED
            type: TYPE_MESSAGE
            typeName: .quorate.metadata.v1.Tier.Epoch
            jsonName: epochs
        nestedType:
          - name: Epoch
            field:
              - name: epoch
                number: 1
                label: LABEL_OPTIONAL
                type: TYPE_INT32
                jsonName: epoch
              - name: start
                number: 2
                label: LABEL_OPTIONAL
                type: TYPE_INT64
                jsonName: start
      - name: TierEra
        field:
          - name: era
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: era
      - name: TierPurge
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: done
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: done
      - name: Mirror
        field:
          - name: source
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: source
          - name: cluster_id
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: clusterId
          - name: topics
            number: 3
            label: LABEL_REPEATED
            type: TYPE_STRING
            jsonName: topics
          - name: exclude
            number: 4
            label: LABEL_REPEATED
            type: TYPE_STRING
            jsonName: exclude
          - name: groups
            number: 5
            label: LABEL_REPEATED
            type: TYPE_STRING
            jsonName: groups
          - name: acls
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: acls
          - name: paused
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: paused
          - name: bytes_per_second
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: bytesPerSecond
          - name: replication_factor
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: replicationFactor
          - name: remove
            number: 10
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: remove
      - name: MirrorTopic
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: source
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: source
          - name: source_id
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: sourceId
          - name: paused
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: paused
          - name: settings
            number: 5
            label: LABEL_REPEATED
            type: TYPE_STRING
            jsonName: settings
          - name: remove
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: remove
      - name: MirrorPosition
        field:
          - name: topic_id
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_BYTES
            jsonName: topicId
          - name: partition
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: partition
          - name: from
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: from
          - name: epoch
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: epoch
          - name: earlier_epoch
            number: 5
            label: LABEL_OPTIONAL
            type: TYPE_INT32
            jsonName: earlierEpoch
          - name: epoch_start
            number: 6
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: epochStart
          - name: complete_at
            number: 7
            label: LABEL_OPTIONAL
            type: TYPE_INT64
            jsonName: completeAt
          - name: stopped
            number: 8
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: stopped
          - name: loss_accepted
            number: 9
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: lossAccepted
      - name: MirrorMark
        field:
          - name: source
            number: 1
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: source
          - name: kind
            number: 2
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: kind
          - name: name
            number: 3
            label: LABEL_OPTIONAL
            type: TYPE_STRING
            jsonName: name
          - name: remove
            number: 4
            label: LABEL_OPTIONAL
            type: TYPE_BOOL
            jsonName: remove
    options:
      goPackage: github.com/quorate/quorate/core/cluster/metadata/metadatapb
    syntax: proto3
    bufExtension:
      isImport: false
      isSyntaxUnspecified: false
