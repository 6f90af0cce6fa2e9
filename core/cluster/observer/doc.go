// Package observer lets a broker follow the metadata log without a replica of it.
//
// Every broker with a replica runs a [Source], which serves the entries and the image of its
// metadata.Loader on the cluster listener. On an observer, a [Client] fetches from those sources and
// stands in for the consensus backend, until [Client.TurnLocal] hands over to a replica of the
// node's own. DESIGN.md explains how it chooses a source, and what it refuses.
package observer
