// Package cluster simulates three brokers and their clients inside a testing/synctest bubble.
// Run it through the tests of package sim, which compile it with package shim.
//
// The brokers are the real ones, started through package node. Everything around them is
// simulated, and a seed decides the settings, the faults, the workload and every latency:
//
//	cluster.go      the phases of a run
//	faults.go       what goes wrong; ambush.go has a switch or a move trigger it
//	moves.go        the limits and faults of seeds in which mover.go puts topics on backends
//	sweep.go        every fault at every step of a switch or a move
//	illness.go      faults that leave a node half working; links.go and plugin_faults.go give them their effect
//	ordeal.go       one of them lasts, beside features.go; probes.go and leaders.go check that the others carry on
//	situation.go    one of them lasts in other layouts, or beside a second fault; situation_clients.go checks the records
//	migration.go    a mirror of the Kafka cluster that origin.go models
//	saga.go         two histories and restores; saga_chronicle.go notes what is owed, and saga_checks.go checks it
//	history.go      what clients observed, and the invariants that judge it
//	shares.go       a share group, whose consumers are in worker.go and invariants in share_history.go
//	tiers.go        tiered topics on store.go; auditor_tiers.go, historian.go and archivist.go check them
//	auditor.go      the invariants that clients cannot observe, from what each witness.go reports
//	machine.go      a host that restarts its broker, with disk.go, network.go and generations.go
//	guest.go        a fourth machine, which starts as an observer
//	plugin.go       a consensus plugin of some backend.go, which runs the Raft model of quorum.go
//	carrier.go      the process for topics, with a plugin for each loglet; topic_node.go launches it
//	client.go       a Kafka client, used by the producers, consumers, members and operators
//	trace.go        the timeline that a failure prints
//
// Goroutines that wake at the same instant run in an arbitrary order, although the same one for the
// same seed. Every invariant must hold for any such order.
package cluster
