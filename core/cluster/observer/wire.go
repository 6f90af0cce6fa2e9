package observer

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/quorate/quorate/consensus"
)

// The calls that a Source answers.
const (
	fetchCall     = "observer.fetch"
	readIndexCall = "observer.read-index"
)

// The lanes. A fetch waits at its source, so nothing else may use its connection.
const (
	fetchLane     = "observer"
	readIndexLane = "observer-read"
)

// pieceBytes bounds the data of one response, except that an entry is never split.
const pieceBytes = 256 << 10

// Generation identifies the backend's log that the members run. Each switch of backends starts a new one.
type Generation struct {
	Number  uint64 `json:"number"`
	Backend string `json:"backend"`
	// Incarnation names the cluster's last recovery or restore, if any.
	Incarnation string `json:"incarnation,omitempty"`
}

// View is what a member knows of the metadata log, besides its entries.
type View struct {
	Term        uint64             `json:"term"`
	Leader      uint64             `json:"leader"` // a replica among Members, or consensus.NoLeader
	ConfigIndex uint64             `json:"config_index"`
	Members     []consensus.Member `json:"members"`
	Addresses   map[int32]string   `json:"addresses"` // the cluster listeners of the members' brokers
	Generation  Generation         `json:"generation"`
	// Vacancy reports that the leader offers a replica to the observers.
	Vacancy bool `json:"vacancy,omitempty"`
	// OnStore reports that an external store keeps the log.
	OnStore bool `json:"on_store,omitempty"`
}

// fetchRequest asks for the entries after Position. The source responds when it has some, when its leader differs from
// Term and Leader, or after Wait.
type fetchRequest struct {
	Cluster  string        `json:"cluster"`
	Broker   int32         `json:"broker"`
	Position uint64        `json:"position"`
	Term     uint64        `json:"term"`
	Leader   uint64        `json:"leader"`
	Wait     time.Duration `json:"wait"`
	ViewOnly bool          `json:"view_only,omitempty"`
	// Resume asks for the rest of a snapshot.
	Resume *piece `json:"resume,omitempty"`
}

// fetchResponse comes with bulk bytes: a piece of a snapshot if Piece is set, and otherwise the
// entries that follow the request's position.
type fetchResponse struct {
	View
	// Observer is set by a broker that has no replica itself. Only Addresses is valid then.
	Observer bool `json:"observer,omitempty"`
	// Leads is set by the leader, once it has applied the entries of earlier terms.
	Leads bool `json:"leads,omitempty"`
	logPoint
	// Registered is the replica id in the registration of the broker that asks, or 0.
	Registered uint64 `json:"registered"`
	Piece      *piece `json:"piece,omitempty"`
}

// snapshotID identifies the bytes of a snapshot.
type snapshotID struct {
	Index    uint64 `json:"index"`
	Term     uint64 `json:"term"`
	Size     int    `json:"size"`
	Checksum uint32 `json:"checksum"` // CRC-32 (IEEE)
}

// piece identifies the part of a snapshot that starts at Offset.
type piece struct {
	snapshotID
	Offset int `json:"offset"`
}

// An entry on the wire is term (8) | internal (1) | length (4) | data, in big endian.
const entryHeader = 8 + 1 + 4

func encodeEntries(entries []consensus.Entry) (out []byte) {
	for _, e := range entries {
		internal := byte(0)
		if e.Internal {
			internal = 1
		}
		out = append(binary.BigEndian.AppendUint64(out, e.Term), internal)
		out = append(binary.BigEndian.AppendUint32(out, uint32(len(e.Data))), e.Data...)
	}
	return out
}

var errCutShort = errors.New("an entry is cut short")

// decodeEntries decodes the entries that follow a position. Their Data aliases in.
func decodeEntries(position uint64, in []byte) (entries []consensus.Entry, err error) {
	for len(in) > 0 {
		if len(in) < entryHeader {
			return nil, errCutShort
		}
		position++
		e := consensus.Entry{Index: position, Term: binary.BigEndian.Uint64(in), Internal: in[8] != 0}
		size := uint64(binary.BigEndian.Uint32(in[9:]))
		if in = in[entryHeader:]; size > uint64(len(in)) {
			return nil, errCutShort
		}
		e.Data, in = in[:size:size], in[size:]
		entries = append(entries, e)
	}
	return entries, nil
}
