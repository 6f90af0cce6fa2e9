package conformance

// requirement is what a step of an attack needs from the plugin. The attacks read no messages, so they depend on more
// than the rules demand. Each continues the words "it needs the plugin to".
type requirement string

const (
	needsStatus    requirement = "answer GetStatus while it is cut off"
	needsLastIndex requirement = "count uncommitted entries in the last_index of GetStatus, also on a leader that is cut off"
	needsWindow    requirement = "accept at least 8 proposals in flight"
	needsIdleLog   requirement = "append only a few INTERNAL entries in each term, and deliver every index up to last_index"
	needsTerms     requirement = "report a candidate's new term in GetStatus before the election is decided"
	needsLeader    requirement = "report LEADER in GetStatus as soon as it has the votes, before its first entry reaches a peer"
	needsNoLeader  requirement = "report no leader once it has not heard from one for an election timeout"
	needsTimeout   requirement = "keep a leadership or a candidacy for about the election timeout given in Start, and then campaign"
	needsRedial    requirement = "dial a peer again within an election timeout after a connection breaks, and wait two seconds for its handshake"
	needsAddresses requirement = "reach its peers only over TCP, at the addresses in the member list"
)
