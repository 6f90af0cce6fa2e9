package ring

// IsOwn reports whether a ring gives one of its files this name.
func IsOwn(name string) bool {
	_, numbered := fileNumber(name)
	return numbered || name == checkpointName
}
