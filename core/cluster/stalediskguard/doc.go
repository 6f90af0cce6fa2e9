// Package stalediskguard decides whether a data directory may take a node's place in a cluster. It compares what the
// directory says about itself with what the peers remember of it, so that an empty, foreign or older disk does not vote.
//
// A node calls [Enter] before it starts any consensus backend, and [Keeper.CheckLog] once the metadata log is open. Its
// broker then takes over the cluster listener and runs [Keeper.Run]. [Keeper.Close] comes after the backends have stopped.
// The other methods may be called concurrently.
//
// The package owns the files "identity" and "identity.spare" in the data directory. DESIGN.md has the rules.
package stalediskguard
