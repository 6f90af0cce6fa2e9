// Package replication holds what keeps the copies of a partition equal: this broker's replicas, with Kafka's in-sync
// replication (replica), their directories (partitiondirs), and replication through a consensus backend (loglet).
//
// Whatever decides when a record is appended, acknowledged, readable, repaired or deleted belongs here. These packages
// join the metadata to the storage, and everything above them reaches a running broker's records through package replica.
package replication
