// Package clustertime keeps the cluster's time, so that one wrong clock expires nothing.
//
// Every node reports its wall clock to the controller, whose [Poll] answers with the [Span] that a majority of the nodes
// vouches for. Each node passes that answer to its [Cluster], which advances it by the monotonic clock until the next one.
//
// Whatever ends by age is dated with [Cluster.Now], and compared with [Cluster.Reached]. A minority of the nodes can make
// neither the date earlier nor the comparison later. A duration that begins and ends in one process needs neither, because
// time.Since measures it on the monotonic clock. docs/adr/0033-the-cluster-has-one-time.md has the reasons.
package clustertime
