// Package network tests what stays available while a node is half broken: its packets are dropped silently, in one or
// both directions, or its syncs hang. The benchmark of outages uses the same networks and faults. Further faults
// strike all nodes: their name server is slow or dead, or their wall clocks are stepped. One test runs `quorate compare`
// against secured nodes with a delay between them.
//
// The test program moves into a network namespace of its own, where the clients run. Each cluster gets a bridge there,
// and each node a namespace on that bridge. A fault is a rule of nftables in the namespace of the receiver, so the sender
// learns nothing. Clients reach every node throughout.
//
// The tests need the integration build tag and root. Run `test/run.sh network`. With go test, -artifacts keeps the nodes'
// logs and data.
package network
