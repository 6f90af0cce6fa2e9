package backendswitch

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// The log of every generation after the first starts with a preamble: a probe, the parts of the frozen
// image, their checksum, and begin. Each is one payload:
//
//	0 (1) | kind (1) | body
//
// No batch of metadata records starts with a zero byte. docs/formats/metadata-log.md has the bodies.
const (
	kindProbe byte = iota + 1
	kindPart
	kindChecksum
	kindBegin
)

const (
	// partBytes keeps a part within what every backend accepts (rule P7).
	partBytes = 512 << 10
	// beginHeader is the size of the hand-over's index, term and sequence.
	beginHeader = 3 * 8
)

func payload(kind byte, body []byte) []byte { return append([]byte{0, kind}, body...) }

// parsePayload returns kind 0 for a payload that is not part of a preamble.
func parsePayload(p []byte) (kind byte, body []byte) {
	if len(p) < 2 || p[0] != 0 {
		return 0, nil
	}
	return p[1], p[2:]
}

// copyOf serializes an image without its position, which elections in the old log still change.
func copyOf(frozen *metadata.Image) ([]byte, error) {
	var out bytes.Buffer
	err := metadata.NewDelta(frozen).Image(0, 0, consensus.Gate{}).WriteSnapshot(&out)
	return out.Bytes(), err
}

// beginPayload returns the payload that continues a log after its hand-over.
func beginPayload(sealed *metadata.Image) ([]byte, error) {
	begun := sealed.Switch
	begun.Step, begun.Generation, begun.Failures, begun.GivenUp = metadata.Begun, begun.Highest, 0, ""
	records, err := metadata.EncodeRecords([]metadata.Record{metadata.SwitchRecord{Switch: begun}})
	var body []byte
	for _, v := range []uint64{sealed.Index, sealed.Term, sealed.Gate.Sequence} {
		body = binary.BigEndian.AppendUint64(body, v)
	}
	return payload(kindBegin, append(body, sealed.Seal(records)...)), err
}

// preamble is what has been read from the start of a real log. Copies share only bytes that no longer change.
type preamble struct {
	index  uint64
	gate   consensus.Gate
	probed bool
	parts  []byte // the image, as far as it has been copied
	copied bool   // parts is complete and matches its checksum

	begun    bool
	origin   origin // with begun
	sequence uint64 // with begun: the gate's sequence at the hand-over
}

// read takes entries in log order, and ignores those after begin.
func (p *preamble) read(entries []consensus.Entry) error {
	for _, e := range entries {
		if p.begun {
			break
		}
		p.index = e.Index
		data, admitted, err := p.gate.Admit(e)
		if admitted {
			err = p.take(parsePayload(data))
		}
		if err != nil {
			return fmt.Errorf("entry %d of the new metadata log: %w", e.Index, err)
		}
	}
	return nil
}

func (p *preamble) take(kind byte, body []byte) error {
	switch {
	case kind == kindProbe && !p.probed:
		p.probed = true
	case kind == kindPart && p.probed && !p.copied:
		p.parts = append(p.parts, body...)
	case kind == kindChecksum && p.probed && !p.copied:
		if sum := sha256.Sum256(p.parts); !bytes.Equal(sum[:], body) {
			return errors.New("the copy of the metadata does not match its checksum")
		}
		p.copied = true
	case kind == kindBegin && p.copied && len(body) > beginHeader:
		p.begun, p.sequence = true, binary.BigEndian.Uint64(body[16:])
		p.origin = origin{index: binary.BigEndian.Uint64(body), term: binary.BigEndian.Uint64(body[8:]), first: p.index}
	default:
		return errors.New("it is not the entry that was proposed at this point")
	}
	return nil
}

// nextOfCopy returns the payload that continues the copy. It depends only on the log, so a repeated proposal
// is the same, and a new leader continues where its predecessor stopped.
func (p *preamble) nextOfCopy(image []byte) []byte {
	if rest := image[min(len(p.parts), len(image)):]; len(rest) > 0 {
		return payload(kindPart, rest[:min(len(rest), partBytes)])
	}
	sum := sha256.Sum256(image)
	return payload(kindChecksum, sum[:])
}

// snapshot returns the image at the hand-over. It stands in for the backend's snapshot until there is one.
func (p *preamble) snapshot() (consensus.SnapshotMeta, []byte, error) {
	meta := consensus.SnapshotMeta{Index: p.origin.index, Term: p.origin.term, Format: metadata.SnapshotFormat}
	frozen, err := metadata.ReadSnapshot(bytes.NewReader(p.parts))
	if err != nil {
		return meta, nil, fmt.Errorf("the copy at the start of the metadata log: %w", err)
	}
	d, sealed := metadata.NewDelta(frozen), frozen.Switch
	sealed.Step = metadata.HandedOver
	if err := d.Replay(metadata.SwitchRecord{Switch: sealed}); err != nil {
		return meta, nil, fmt.Errorf("the copy at the start of the metadata log: %w", err)
	}
	var out bytes.Buffer
	err = d.Image(meta.Index, meta.Term, consensus.Gate{Term: meta.Term, Sequence: p.sequence}).WriteSnapshot(&out)
	meta.Size = uint64(out.Len())
	return meta, out.Bytes(), err
}

// StepOf names the step of a switch that a proposal's data belongs to, "abort" if it gives a switch up, and
// otherwise returns "". Tests use it to interrupt a switch.
func StepOf(data []byte) string {
	envelope, err := consensus.ParseEnvelope(data)
	if err != nil {
		return ""
	}
	switch kind, _ := parsePayload(envelope.Payload); kind {
	case kindProbe:
		return StepPrepare
	case kindPart, kindChecksum:
		return StepCopy
	case kindBegin:
		return StepBegin
	}
	records, err := metadata.DecodeRecords(envelope.Payload)
	if err != nil || len(records) != 1 {
		return ""
	}
	if rec, ok := records[0].(metadata.SwitchRecord); ok {
		return stepThatRecords(rec.Switch)
	}
	return ""
}
