package settings

import (
	"slices"
	"strings"
)

// ofMachines are the dynamic broker settings whose right value depends on a cluster's disks, memory, cores, network or
// object store.
var ofMachines = []string{
	DiskLimit, DiskFloor, DeleteInherited, ReassignmentRate,
	"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second",
	"log.cleaner.dedupe.buffer.size", "log.cleaner.io.max.bytes.per.second", "log.scrub.bytes.per.second", "num.replica.fetchers",
}

// DescribesMachines reports whether a broker setting is right only for the machines that it was chosen for, so that another
// cluster must not take it over.
func DescribesMachines(name string) bool {
	countsThreads := strings.Contains(name, ".thread")
	return countsThreads || slices.Contains(ofMachines, name)
}
