// Package node turns a configuration into a running node.
//
// [New] translates and validates the configuration. Only the choice of backend changes afterwards.
// [Node.Run] then takes these steps, and undoes them in reverse when it stops:
//
//  1. Check the data directory and every address, without writing anything (preflight.go).
//  2. Lock the data directory and open the admin listener (admin.go).
//  3. Found, resume, join or rejoin, as package identity decides (join.go), and launch the consensus plugin (launch.go).
//  4. Run the broker.
//
// Package chain switches between backends. This package tells it which backend the config file chooses
// (choice.go, wish.go), launches the ones that it asks for (backends.go), and runs the backend of the node's
// data even if the file no longer has it (resolver.go, definitions.go).
//
// Package loglet replicates topics through backends. This package tells it which ones the node can run (offers.go,
// survey.go), and launches a further process for each that it asks for (topics.go).
//
// Tests that bring their own metadata log start at the last step, [Node.RunBroker].
//
// Whatever needs the config file (configs), the data directory as a whole (datadir), a plugin process or a stopped
// node (offline, metafile, metacopy, restoreplan) belongs in this folder.
package node
