// Package loglet replicates partitions through a consensus backend.
//
// A loglet is one group of one backend with fixed members. It carries all partitions that have the same backend,
// replicas and preferred leader. Its leader appends to the partition's log and proposes the appended batches; every
// member applies the committed entries to its own logs. A loglet never changes members and never sends a snapshot.
// For anything of that kind its partitions leave, use in-sync replicas, and join again. DESIGN.md has the details.
//
// A Set holds this broker's members. The owner of the partitions calls Set.Prepare and Set.Update with every image,
// and Set.Run must return before it closes their logs. All methods may be called concurrently.
//
// The package keeps no files. Its state is in the backend's log and snapshot, and in labels that the node stores
// beside them, in the formats of docs/formats/loglet.md.
package loglet
