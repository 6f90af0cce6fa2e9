// Package compare measures consensus backends side by side. Each runs on its own clusters of real
// processes with fresh data, in rounds whose order is drawn from a seed. Records are measured on
// topics that the backend replicates; a second turn of the first backend measures them on in-sync
// replicas instead, which adds the column "isr". Partial network failures are tried once per round, on
// all backends side by side. Half-broken nodes are too, but the quick run tries them only once.
//
// The default is the focused run, which measures only what users choose by. A run on an existing cluster
// measures only records, on topics of its own. Every report begins with the same answer: a recommendation,
// and one table of values and differences. A result keeps only samples, so the answer is computed whenever
// it is shown.
//
//	command.go     `quorate compare` and its subcommands
//	connection.go  the flags that name an existing cluster
//	measures.go    what is measured, in which unit, and which direction is better
//	contender.go   a backend: its name and how to run it
//	abilities.go   what a backend can do, and its conformance level
//	compare.go     rounds, their time limit, and which samples are kept
//	warnings.go    the caveats that apply to the figures
//	workload.go    the size and rates of records, and their partitions
//	schedule.go    what a round measures, and when a run ends
//	progress.go    how far a run is, and whether it has enough rounds
//	group.go       a backend without brokers: commits, bytes, the round trip to the plugin
//	group_network.go   the proxies and the distance between its replicas
//	witness.go     checks that committed proposals are delivered everywhere
//	cluster.go     brokers on a backend: topics, load, cost
//	outage.go      how long nothing is acknowledged after a failure
//	records.go     three brokers whose topics are on a backend
//	stream.go      the workload on one topic: throughput, latency and cost
//	existing.go    topics on a cluster that the user runs
//	record_outages.go   a topic with a slow or frozen follower, or a killed leader
//	scenario.go    the partial network failures: which links work, and their figures
//	partial.go     tries them side by side
//	trial.go       one of them on one backend
//	timeline.go    when a group committed, and how available that made it
//	half_broken.go what a client sees of a node with a cut link, a blocked port or a hanging disk
//	scale.go       thousands of partitions
//	machine.go     the machine, how busy it was, and what processes use of it
//	stats.go       differences with their intervals
//	result.go      a run as data
//	judge.go       which columns are compared, and which differences matter
//	answer.go      the table of those differences, after what puts them in doubt
//	check.go       whether the second backend has regressed
//	recommend.go   what to choose
//	distance.go    latency in round trips
//	words.go       numbers and lists as text
//	table.go, markdown.go, benchstat.go, html*.go   output formats
//	diff.go        the differences between two runs
package compare
