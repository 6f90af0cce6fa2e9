// Package node turns a configuration into a running node.
//
// [New] translates and validates the configuration. Only the choice of backend changes afterwards.
// [Node.Run] then takes these steps, and undoes them in reverse when it stops:
//
//  1. Check the data directory and every address, without writing anything (preflight.go).
//  2. Lock the data directory and open the admin listener (admin.go).
//  3. Found, resume, join or rejoin, as package stalediskguard decides (join.go), and launch the consensus plugin (launch.go).
//  4. Run the broker.
//
// Package backend leads from the config file to a running plugin, for the metadata log and for topics.
//
// Tests that bring their own metadata log start at the last step, [Node.RunBroker].
//
// Whatever needs the config file (configs), the data directory as a whole (datadir), a plugin process or a stopped
// node (metadatarecovery, snapshotfile, recoverysnapshot) belongs in this folder.
package node
