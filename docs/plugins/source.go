// Package plugins holds the pages for plugin authors.
package plugins

import "embed"

// Source contains the pages, which `quorate plugin new` copies into a project.
//
//go:embed *.md rpc/*.md
var Source embed.FS
