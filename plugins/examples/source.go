// Package examples holds the sources of the Python and Rust plugins, which `quorate plugin new`
// copies.
package examples

import "embed"

// Source contains the python and rust directories, without consensus.proto. The files are listed
// explicitly so that build output is never embedded.
//
//go:embed python/.gitignore python/requirements.txt python/run.sh python/pysolo/*.py
//go:embed rust/.gitignore rust/*.toml rust/Cargo.lock rust/DESIGN.md rust/src
//go:embed rust/sdk/Cargo.toml rust/sdk/build.rs rust/sdk/src
//go:embed rust/sdk/proto/controller.proto rust/sdk/proto/health.proto
var Source embed.FS
