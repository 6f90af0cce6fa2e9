// Package backend leads from the config file's consensus/backend to a running plugin.
//
// # The way
//
//  1. [Config] holds the last reading of the file (config.go).
//  2. A definition says how a backend is run: its executable, options and addresses (definition.go). The data directory
//     remembers it, because the node may need a backend that the file no longer has.
//  3. If the file and the data directory disagree, a prober asks the configured plugin what it is (prober.go), and resolve
//     chooses the build (resolve.go).
//  4. The definition becomes a host.Spec (spec.go).
//  5. [Launcher] starts the plugin (process.go). It gives a crashed plugin the current build (process_restart.go), and a running
//     one renewed certificates (process_tls.go). Package host supervises the process.
//
// # Its two users
//
// [Metadata] runs the backends of the metadata log, in the files metadata*.go. Package backendswitch switches between them: it asks
// which backend the file chooses, and has the next one launched.
//
// [Topics] runs a further process for each backend that replicates topics, in the files topics*.go. Package loglet asks
// which backends the node offers, and has them launched. Options that do not suit the logs give way to the last ones that did
// (topics_options.go). [TopicLogs] reads their logs on a node whose loglets do not run.
//
// Each of the two owns its directories and ports, and the record of its definitions.
package backend
