// Package sim runs whole clusters in one process, on simulated time, network and disks.
//
// Its tests compile package cluster, which is the simulation, with the broker's mutexes and
// jitter replaced by those of package shim, and spread the seeds over one process per core.
// docs/simulation.md explains how to run it and how to read a failure.
package sim
