// Package interbroker sends requests to the other brokers of the cluster.
//
// A Pool keeps one connection for each broker and lane. Requests on a connection are pipelined
// and answered in order, so a slow request delays those behind it. Requests that block, such as
// fetches, therefore have their own lane. A connection is opened when it is first needed, and
// opened again after a pause when it breaks. One whose packets no longer arrive breaks within seconds: see package tcpwatch.
//
// A broker may be known under several addresses. An [AddressBook] merges them for the Pool.
//
// The brokers of a cluster run the same release or adjacent ones, so each request has one
// pinned version (versions.go) instead of a negotiated one.
//
// A Pool is safe for concurrent use.
package interbroker
