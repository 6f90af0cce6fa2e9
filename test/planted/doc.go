// Package planted plants known Raft bugs in the replicated example, one at a time. Its tests check that the SDK's
// simulator finds each in its default run; those of test/attacks run the conformance kit on them.
// docs/plugins/simulation.md lists them.
package planted
