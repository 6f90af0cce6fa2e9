// Package backendswitch makes one metadata log out of the logs of several consensus backends, so that the backend can
// be switched while the cluster runs. Each real log is a generation, and is sealed before the next begins.
//
// [Log] is the consensus.Client of the rest of the broker. The indexes and terms that it shows keep growing
// across generations. [Log.Run] supervises this node's backends and must outlive the broker. The broker passes
// every image to [Log.OnImage], carries reports in its heartbeats, and runs [Log.Conduct].
//
// The package touches neither disk nor processes itself: it asks a [Node]. DESIGN.md has the steps and invariants.
package backendswitch
