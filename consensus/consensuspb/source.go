package consensuspb

import _ "embed"

// Source is the text of consensus.proto, from which plugins in other languages
// generate their stubs.
//
//go:embed consensus.proto
var Source string
