package ring

// IsOwn reports whether name is the name of a ring file or of the checkpoint.
func IsOwn(name string) bool {
	_, numbered := fileNumber(name)
	return numbered || name == checkpointName
}
