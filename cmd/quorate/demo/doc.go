// Package demo runs a cluster of three nodes on this machine to show what happens when nodes die:
// a steady load, a live view, and commands that kill, pause and cut off nodes, break their links
// and disks, or switch the consensus backend.
//
// All data is in one temporary directory. The directory and the processes are removed when the demo
// ends, even if it is killed with -9.
//
//	command.go    `quorate demo`
//	demo.go       the demo's life cycle, and parsing of commands
//	cluster.go    the commands, and the sentence that describes the outcome of each
//	half_broken.go  the commands that leave a node running, but useless
//	switch.go     the command that switches the backend
//	replicate.go  the command that moves the topic to a backend
//	backend.go    built-in backends and plugins, by name or path
//	watch.go      the state of all nodes
//	view.go       a state as text
//	screen.go     the view in a terminal, redrawn in place
//	lines.go      the view without a terminal, as lines
package demo
