// Package cluster holds what the brokers agree on, and how they agree: the metadata with its settings, users, ACLs and
// quotas, the controller that changes it, the metadata log (backendswitch, observer), a node's place in that log (membership,
// stalediskguard, rediscovery), the calls between brokers (interbroker), and the check that a backend gives all replicas the same
// entries (logchecksum, corruptioncheck). Package logratelimit limits the log lines that clients cause.
//
// A new setting, a new metadata record, or a decision for the whole cluster belongs here. These packages never handle
// a partition's records.
package cluster
