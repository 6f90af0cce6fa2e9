package consensus

import "embed"

// Source contains the files of this package, the wire format and the bridge, which `quorate plugin new` copies into a project.
// The linker leaves them out of other programs.
//
//go:embed *.go consensuspb internal jsonlines peertls
var Source embed.FS
