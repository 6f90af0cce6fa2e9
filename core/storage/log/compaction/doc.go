// Package compaction decides which records stay when a log is compacted (cleanup.policy=compact). It
// reads the batches twice and knows nothing about files: [Pass.Collect] remembers the latest offset
// of each key in the dirty part, then [Pass.Filter] filters the whole log from its start.
//
// Guarantees (https://kafka.apache.org/documentation/#compaction):
//   - The latest record of a key stays, with its offset and timestamp.
//   - The order does not change, and an offset is never reused for another record.
//   - A tombstone, a record without a value, stays for delete.retention.ms after the first pass
//     that found it, so that consumers that read from the start within that time see it (KIP-534).
//   - A tombstone is only removed together with every older record of its key, so a deleted key
//     never reappears.
//   - The last batch of a producer stays, empty if necessary, so that its sequence numbers survive.
//   - A transaction marker stays while the log has a batch of its transaction, even an empty one, and
//     for delete.retention.ms after that. The last marker of a live producer stays for its epoch;
//     [Pass.Survey] finds it.
package compaction
