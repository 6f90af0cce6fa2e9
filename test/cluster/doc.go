// Package cluster holds the tests that a cluster has to pass on every consensus backend, with real processes: three
// nodes, kill -9 of brokers and plugins, restarts, and the guarantee that no acknowledged record is lost or duplicated.
//
// TestChaos injects faults on a schedule drawn from a seed: processes killed, stopped and paused, links between nodes
// frozen, refused and reset. Its name and its seed reproduce the faults, though not their timing to the microsecond.
//
// The tests need the build tag integration. Run `make integration`, or `make soak` and `make chaos` for longer runs.
package cluster
