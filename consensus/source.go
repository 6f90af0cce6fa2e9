package consensus

import "embed"

// Source contains the files of this package and of the wire format, which `quorate plugin new` copies into a project.
// The linker leaves them out of other programs.
//
//go:embed *.go consensuspb internal peertls
var Source embed.FS
