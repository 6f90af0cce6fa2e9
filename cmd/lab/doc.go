// Package lab runs clusters of real quorate processes on this machine, breaks them on purpose and checks the guarantees
// made to clients. Every node is the real binary with its own loopback addresses, config file and data directory.
//
// A Cluster's methods may be called concurrently, except those that add nodes or write config files; those of one Node
// may not.
package lab
