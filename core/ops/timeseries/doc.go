// Package timeseries tells the console and the cluster's metrics what Kafka's APIs cannot: rates, lag in seconds, and the
// recent past. Each node knows its own share, and whichever node is asked adds up the shares of all. A node that does
// not answer is named in the result, which then lacks its share.
//
// Every node always keeps its throughput of the last hour, two readings of each topic's counters, and its latest
// events. The histories of lag and of single topics are kept only by a node whose console is in use, from the first
// visit until an hour after the last. Nothing is stored on disk.
//
// Methods that take an identity leave out what its ACLs hide. All are safe for concurrent use.
package timeseries
