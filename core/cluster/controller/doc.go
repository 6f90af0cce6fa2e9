// Package controller makes the cluster's decisions: which brokers are alive, which replica
// leads a partition, which topics exist. It runs on every broker, and is active on the one
// whose replica leads the metadata log, for one term at a time.
//
// A decision turns the committed metadata, plus the earlier decisions of the same batch, into
// records. Each subject, such as topics or elections, has its own decider; deciders.go lists them.
// Controller batches decisions, proposes one batch at a time, and answers once the batch
// is committed and visible in this broker's image. Decisions that need no request, such as
// fencing and elections, are derived from the image after each of its changes.
//
// Client reaches the active controller from any broker. Registration keeps this broker
// registered with it. See DESIGN.md.
package controller
