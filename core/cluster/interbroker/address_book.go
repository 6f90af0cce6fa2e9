package interbroker

import "slices"

// An AddressSource returns the host:port of a broker's cluster listener, or "" if it knows none.
type AddressSource func(broker int32) string

// AddressesIn returns a source that reads a map. It does not copy the map, so it sees later changes.
func AddressesIn(addresses map[int32]string) AddressSource {
	return func(broker int32) string { return addresses[broker] }
}

// An AddressBook merges the sources of peer addresses, which it lists in order of precedence. Any source may be out of
// date, so none hides another. It is safe for concurrent use if its sources are.
type AddressBook []AddressSource

// Resolve returns a broker's distinct addresses in order of precedence, or none if no source knows the broker.
// Pass it to [New].
func (b AddressBook) Resolve(broker int32) []string {
	var addresses []string
	for _, source := range b {
		if a := source(broker); a != "" && !slices.Contains(addresses, a) {
			addresses = append(addresses, a)
		}
	}
	return addresses
}
