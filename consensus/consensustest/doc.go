// Package consensustest provides two tools for testing consensus code.
//
// [Run] is the conformance kit (package conformance): it drives real backends, in this process, over real sockets and
// directories, and reports violations by the rule names in package consensus. The author of a Go backend calls it from
// a test:
//
//	func TestConformance(t *testing.T) {
//		consensustest.Run(t, consensustest.Config{New: mybackend.New})
//	}
//
// [Fake] is the opposite: a consensus.Client that elects, commits, loses and compacts exactly when a test tells it to,
// for tests of code above the contract. [NewFakeCluster] returns several that share one log.
package consensustest
