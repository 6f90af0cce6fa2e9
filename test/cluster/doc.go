// Package cluster holds the tests that a cluster has to pass on every consensus backend, with real processes: three
// nodes, kill -9 of brokers and plugins, restarts, and the guarantee that no acknowledged record is lost or duplicated.
//
// These tests take seconds each, so they cover only what test/sim cannot: the real backends, signals, TLS, damaged files
// and large numbers of clients or partitions. Replication scenarios that need none of these belong in the simulation.
//
// TestChaos injects faults on a schedule derived from a seed. It kills, stops and pauses processes, and freezes,
// refuses and resets connections between nodes. The test name and seed reproduce the faults, but not their exact
// timing.
//
// TestYear runs every kind of workload on one secure cluster, while the operators' procedures and faults take turns.
// Its files begin with year_, and year_steps_test.go lists the steps.
//
// The tests named TestSwitch change the backend of a running cluster. The plugin in the directory puppet lets them hold
// or break a switch at a chosen step.
//
// The tests named TestTopic cover topics that a backend replicates. With the flag -topics, other tests put their topics
// on the backend too.
//
// The tests need the integration build tag. Run `make integration`, or `make stress STAGES=cluster` for longer runs.
package cluster
