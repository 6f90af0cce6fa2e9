// Package isr decides, for the leader of one partition, which followers belong in the in-sync
// replica set and how far the high watermark may advance.
//
// A [Tracker] records what followers report and which change the controller has been asked for.
// [Tracker.Decide] holds the rules. It is a pure function of those records and a [View] of the leader.
// The package takes no locks, reads no clock and does no I/O; the caller serializes calls.
package isr
