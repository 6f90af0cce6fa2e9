// Package sdk turns a consensus.Backend into a plugin process. A backend's main is
//
//	func main() { sdk.Serve(mybackend.New()) }
//
// The SDK handles everything that is common to all backends: the handshake with the host, locking the data directory
// and checking its owner, the streams, windows and sequences of proposals, delivery from the log on demand, snapshots
// in chunks with a checksum, logs that survive a dead host, detecting the host's death, and the exit codes.
//
// [Server] is the same without a process around it. Tests use it through host.InProcess.
package sdk
