// Package httpserver is the broker's HTTP listener for operators:
//
//	/             the web console (package console), which checks its requests with a [Gate]
//	/metrics      Prometheus metrics of this node; /metrics/cluster has those of the whole cluster
//	/livez        200 while the process can answer
//	/readyz       200 if every check passes, else 503; one line for each check
//	/consensus    the state of this node's metadata log and its plugins, as JSON; POST requests
//	              below it transfer leadership and change the membership
//	/replication  the consensus topics, their loglets, and this node's plugins for them, as JSON
//	/debug/pprof  profiles
//
// It answers as soon as the node starts. Until the broker exists, /livez returns 200, and /readyz
// returns 503 with the reason for the wait.
//
// With Config.Authenticate, everything but /livez and /readyz requires a user of the cluster.
// Config.Authorize exempts /metrics too. Without either, or TLS client certificates, the listener
// should be bound to loopback or a private network. A request that a proxy forwards through loopback
// is not local, unless Config.ForwardedIsLocal is set.
package httpserver
