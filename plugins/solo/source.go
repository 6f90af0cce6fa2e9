package solo

import "embed"

// Source is this package's own source, which `quorate plugin new` copies as the starting point for a new backend.
//
//go:embed *.go
var Source embed.FS
