// Package plugindevserver runs a cluster on a plugin under development: it builds the module, starts
// nodes with the result, and repeats both whenever a file is saved.
//
// If the build fails, or the plugin cannot describe itself, the error is shown and the nodes keep
// running with the previous build. All data is in one temporary directory, which is removed at the
// end. The nodes keep their data between builds unless the caller asks for a fresh start.
//
//	plugindevserver.go  the loop: build, try, restart, wait for the next save
//	build.go            builds an executable from a module, and finds the folders it is made from
//	saves.go            reports saved files, once per burst
//	node.go             configures the nodes, which package lab runs
package plugindevserver
