// Package stored makes a consensus backend from any store that has a conditional write, such as a database or an object
// store. The author implements the four methods of [Store], and describes them in a [Driver]:
//
//	func main() { sdk.Serve(stored.New(driver)) }
//
// The package adds elections, outcomes, snapshots and trimming. The backend keeps metadata and carries topics. Its
// members are fixed, and it does not transfer leadership.
//
// Package consensustest/storetest checks a driver. The page docs/plugins/stores.md says which stores fit, and DESIGN.md
// in this folder says why the log is safe.
package stored
