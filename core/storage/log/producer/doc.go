// Package producer tracks the idempotent and transactional producers of one partition: their recent
// sequence numbers, their open transactions and the last stable offset. It does no I/O.
//
// A leader validates an append with [State.Begin], then [State.Check] and [State.Stage] for each
// batch. Staged batches only affect the checks of later batches in the same append. Once a batch is in
// the log, [State.Apply] updates the state. Leaders, followers and recovery all use Apply, so the state
// always equals what reading the log would yield.
//
// The caller serializes calls to a State, except for LastStable, Decide and OpenTransactions, which
// are safe to call at any time.
package producer
