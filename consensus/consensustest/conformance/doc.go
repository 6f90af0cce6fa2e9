// Package conformance is the conformance kit. It forms clusters of one backend, subjects them to the faults of
// networks, disks, kernels and operators, and reports which rules of package consensus held. It has two
// front ends: [InProcess] for backends in Go, under the race detector, and [Binary] for plugins in any
// language, through the real handshake.
//
// Every replica has a small host that applies the envelope rule and keeps a state machine. In addition
// to each case's own checks, some rules are checked against everything that any host observes: an index
// holds the same entry on every replica, permanently; a term has one leader; no COMMITTED proposal is
// lost; no REJECTED proposal appears; terms never decrease.
//
// Whether data is on disk is not visible from outside, because the page cache survives the death of a
// process. Some cases therefore delay the replicas' syncs (using package fsyncpause for processes) and
// check what the replicas report meanwhile. If no such case could run, S1 and D1 are not judged, whatever
// else passed.
//
// A backend on an external store has neither peers nor a disk of its own. The kit impairs each replica's link to the
// store instead, and reports the cases on peers, votes and disks as not applicable.
//
// A [Case] names the rules that it checks. A [Report] has a result for each rule; if all passed, it can
// become a [Certificate]. Random choices follow from the seed, as far as processes and networks allow.
//
// Separately from the levels, the topic cases decide the verdict [Report.CarriesTopics]; see [Options.Topics].
//
// The kit's tests run it on backends with planted faults.
package conformance
