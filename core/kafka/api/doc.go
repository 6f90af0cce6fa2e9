// Package api answers Kafka's requests, one file per API, named by its key.
//
// The table in table.go is the only list of APIs: ApiVersions answers from it, and unlisted APIs
// are not served. docs/compatibility.md gives the reasons.
//
// The table in checks.go lists what each API requires when authorization is on. Most checks are
// guards around a handler that knows nothing of them. Quotas are in throttle.go and mutations.go.
//
// A connection's reader begins its requests in order, and its writer answers them in the same
// order. Begin does only the work that must happen in request order (the append of a Produce
// request); anything that waits runs in the Answer. Handlers read one metadata image for a whole
// request and change nothing themselves: records go through core/replication/replica, decisions through
// core/cluster/controller, groups through core/coordinator/group.
package api
