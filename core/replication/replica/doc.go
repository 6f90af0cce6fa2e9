// Package replica holds this broker's replicas of partitions. It appends records for clients
// where this broker leads, and copies the leader's log where it follows.
//
// A Manager learns from the published metadata images which replicas lead, and adjusts the
// partitions to them (OnImage). A Partition is one replica: Append and AwaitAcks serve Produce,
// Read serves the fetches of consumers and followers, and the high watermark is the offset up to
// which all in-sync replicas (the ISR) have every record. The ISR protocol is behind the interface
// replication, whose other implementation leaves the partition to package loglet. Package housekeeping
// does the background work on the logs, and package partitiondirs manages the files under Config.DataDir.
//
// Guarantee: if AwaitAcks with acks=-1 returns nil, the record is on the stable storage of every
// ISR member, at least min.insync.replicas of them. It is never truncated while one of them keeps
// its disk. For a topic that asks for a consensus backend, it is on that of a majority, with acks=1 too.
//
// To use the package:
//
//  1. Call NewManager.
//  2. Register OnImage with the metadata loader, and the callbacks of OnLeadership, before the
//     loader runs.
//  3. Call Run. It owns the goroutines that sync logs, fetch from leaders and change ISRs, so
//     nothing becomes durable without it. It closes every log when its context ends. If a disk
//     fails, it returns the error, and the broker must stop.
//
// A broker that restarts replays old images. It must not lead or delete logs based on them, so images
// are ignored until one contains the registration that brokerEpoch names.
//
// All methods are safe for concurrent use, except OnImage and OnLeadership.
package replica
