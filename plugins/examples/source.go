// Package examples holds the sources of the example plugins that `quorate plugin new` copies.
package examples

import "embed"

// Source contains the library, lines, replicated, rust and store directories, without consensus.proto. The files
// are listed explicitly so that build output is never embedded.
//
//go:embed library/*.go library/library.mod library/library.sum library/internal/glue/*.go
//go:embed lines/*.py
//go:embed replicated/*.go
//go:embed rust/.gitignore rust/*.toml rust/Cargo.lock rust/DESIGN.md rust/src
//go:embed rust/sdk/Cargo.toml rust/sdk/build.rs rust/sdk/src
//go:embed rust/sdk/proto/controller.proto rust/sdk/proto/health.proto
//go:embed store/*.go store/store.mod store/store.sum
var Source embed.FS
