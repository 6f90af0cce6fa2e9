// Package compare measures consensus backends side by side. Each runs on its own clusters of real
// processes with fresh data, in rounds whose order is drawn from a seed. The first backend takes part
// twice: the difference between its two halves is the noise, and a difference between backends that
// does not exceed it gets no verdict.
//
//	command.go     `quorate compare` and its subcommands
//	measures.go    what is measured, in which unit, and which direction is better
//	contender.go   a backend: its name and how to run it
//	compare.go     rounds, their time limit, and which samples are kept
//	group.go       a backend without brokers: commits, bytes, the round trip to the plugin
//	witness.go     checks that committed proposals are delivered everywhere
//	cluster.go     brokers on a backend: topics, load, cost
//	outage.go      how long nothing is acknowledged after a failure
//	scale.go       thousands of partitions
//	machine.go     the machine, how busy it was, and what processes use of it
//	stats.go       medians with their intervals, and which differences are significant
//	result.go      a run as data
//	judge.go       the findings of a run, as data and as sentences
//	table.go, markdown.go, benchstat.go, html.go   output formats
//	diff.go        the differences between two runs
package compare
