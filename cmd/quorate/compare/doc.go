// Package compare measures consensus backends side by side. Each runs on its own clusters of real
// processes with fresh data, in rounds whose order is drawn from a seed. Records are measured on
// topics that the backend replicates; a second turn of the first backend measures them on in-sync
// replicas instead, which adds the column "isr". Partial network failures are tried once per round, on
// all backends side by side. Half-broken nodes are too, but the quick run tries them only once.
//
// The default is the focused run, which measures only what users choose by. Every run ends with the
// same summary: each difference as a ratio with its interval, and a recommendation. A result keeps
// only samples, so the summary is computed whenever it is shown.
//
//	command.go     `quorate compare` and its subcommands
//	measures.go    what is measured, in which unit, and which direction is better
//	contender.go   a backend: its name and how to run it
//	abilities.go   what a backend can do, and its conformance level
//	compare.go     rounds, their time limit, and which samples are kept
//	workload.go    the size and rate of records, and their partitions
//	schedule.go    what a round measures, and when a run ends
//	progress.go    how far a run is, and whether it has enough rounds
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
//	stats.go       ratios with their intervals
//	result.go      a run as data
//	judge.go       which columns are compared, and which differences matter
//	summary.go     those differences in words, after what puts them in doubt
//	recommend.go   what to choose
//	distance.go    latency in round trips
//	words.go       numbers and lists as text
//	table.go, markdown.go, benchstat.go, html*.go   output formats
//	diff.go        the differences between two runs
package compare
