// Package compare measures consensus backends side by side. Each runs on its own clusters of real
// processes with fresh data, in rounds whose order is drawn from a seed. The first backend takes part
// twice: the difference between its two halves is the noise, and a difference between backends that
// does not exceed it gets no verdict. Records are measured on topics that the backend replicates; the
// first backend's second turn measures them on in-sync replicas instead, which adds the column "isr".
// Partial network failures are tried once per round, on all backends side by side. Half-broken
// nodes are too, but the quick run tries them only once.
//
// The default is the focused run. It measures only what users choose by, drops each figure once
// it is decided, and uses the second turn for in-sync replicas alone.
//
//	command.go     `quorate compare` and its subcommands
//	measures.go    what is measured, in which unit, and which direction is better
//	contender.go   a backend: its name and how to run it
//	abilities.go   what a backend can do, and its conformance level
//	compare.go     rounds, their time limit, and which samples are kept
//	focus.go       what the focused run measures next, and when it ends
//	progress.go    how far a run is, and whether its rounds can decide anything
//	group.go       a backend without brokers: commits, bytes, the round trip to the plugin
//	group_network.go   the proxies and the distance between its replicas
//	witness.go     checks that committed proposals are delivered everywhere
//	cluster.go     brokers on a backend: topics, load, cost
//	outage.go      how long nothing is acknowledged after a failure
//	records.go     a topic on a backend: throughput, latency and cost
//	record_outages.go   such a topic with a slow or frozen follower, or a killed leader
//	scenario.go    the partial network failures: which links work, and their figures
//	partial.go     tries them side by side
//	trial.go       one of them on one backend
//	timeline.go    when a group committed, and how available that made it
//	half_broken.go what a client sees of a node with a cut link, a blocked port or a hanging disk
//	scale.go       thousands of partitions
//	machine.go     the machine, how busy it was, and what processes use of it
//	stats.go       medians with their intervals, and which differences are significant
//	sequential.go  the focused run's tests, which allow a look after every round
//	result.go      a run as data
//	judge.go       the findings of a run, as data and as sentences
//	summary.go     what to pick, what is equal and what is open
//	distance.go    latency in round trips, and what suits a network
//	advice.go      which mechanism to choose for records
//	partial_verdict.go   what the partial network failures showed, in sentences
//	table.go, markdown.go, benchstat.go, html.go, html_partial.go   output formats
//	diff.go        the differences between two runs
package compare
