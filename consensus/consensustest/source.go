package consensustest

import "embed"

// Source contains the files of this folder, which `quorate plugin new` copies into a project.
// The linker leaves them out of other programs.
//
//go:embed *
var Source embed.FS
