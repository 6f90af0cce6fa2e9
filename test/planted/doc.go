// Package planted plants known Raft bugs in the replicated example, one at a time. Its tests check that the SDK's
// simulator finds each in its default run, and also in the Python Raft; those of test/attacks run the conformance kit on
// them. docs/planted-bugs.md lists them.
//
// It also leaves out steps of the appends that are written once, which the tests of power cuts must notice.
package planted
