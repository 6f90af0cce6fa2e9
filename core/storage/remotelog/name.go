package remotelog

import "fmt"

// TopicFolder returns the folder of a topic's partitions.
func TopicFolder(topic [16]byte) string { return fmt.Sprintf("%x/", topic) }

// Folder returns the folder of a partition's chunks.
func Folder(topic [16]byte, partition int32) string { return fmt.Sprintf("%x/%d/", topic, partition) }

// Name is the name of a chunk in its folder. It has what is needed to recognize garbage without reading it.
type Name struct {
	End         int64
	LeaderEpoch int32  // of the leader that uploaded it
	Version     int64  // of the pointer that was to name it as the newest
	Era         int64  // of the cluster that uploaded it
	Random      uint64 // differs in each attempt
}

func (n Name) String() string {
	return fmt.Sprintf("%020d-%d-%d-%016x-%016x.chunk", n.End, n.LeaderEpoch, n.Version, n.Era, n.Random)
}

// ParseName is the inverse of Name.String. ok is false for any other string.
func ParseName(s string) (n Name, ok bool) {
	_, err := fmt.Sscanf(s, "%d-%d-%d-%x-%x.chunk", &n.End, &n.LeaderEpoch, &n.Version, &n.Era, &n.Random)
	return n, err == nil && n.String() == s
}
