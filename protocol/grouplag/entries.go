package grouplag

// Entries returns how far a replica of the metadata log at index is behind target. It returns None if target is 0,
// which means that no replica has reported it.
func Entries(index, target uint64) int64 {
	if target == 0 {
		return None
	}
	return int64(target - min(index, target))
}
