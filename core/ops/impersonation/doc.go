// Package impersonation lets a node act for a person whom it has authenticated, and ask other nodes for what they know.
//
// A client from Dialer.Client is an ordinary Kafka client. Each of its connections is served by the client server of
// the broker that it is meant for, as if the person had connected and logged in: through a pipe on this node, and
// through a socket of its own to the cluster listener on others. ACLs, quotas and connection limits therefore apply
// without any code here, and no request waits behind replication or behind another person.
//
// A Question is for trusted code. Its answers pass no ACLs, so the caller must filter them.
//
// Everything is safe for concurrent use.
package impersonation
