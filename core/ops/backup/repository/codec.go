package repository

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/snapshotformat"
	"github.com/quorate/quorate/core/storage/remotelog"
)

const (
	format = "quorate.backup.v1"

	maxPointBytes = 256 << 20
	maxLineBytes  = 1 << 20
	maxPartitions = 250_000
	maxSettings   = 100
	// These limit the disk space for a restore's placeholders, which need one segment per 2^31 offsets.
	maxOffset    = 1 << 44
	maxOffsetSum = 1 << 47
)

var (
	topicID   = regexp.MustCompile(`^[0-9a-f]{32}$`)
	errFormat = errors.New("use the version of quorate that wrote it")
)

// line is one line of a point's file, with one field set. Unlike a single document, lines can be validated before the
// whole file is in memory.
type line struct {
	Point     *Point     `json:"point,omitempty"`
	Topic     *Topic     `json:"topic,omitempty"`
	Partition *Partition `json:"partition,omitempty"`
	Offset    *Offset    `json:"offset,omitempty"`
	Gap       *Gap       `json:"gap,omitempty"`
	Metadata  []byte     `json:"metadata,omitempty"`
}

func (p *Point) encode(w io.Writer) error {
	return snapshotformat.Write(w, snapshotformat.Header{Cluster: p.Cluster, Format: format, Created: p.Time}, func(w io.Writer) (err error) {
		out := json.NewEncoder(w)
		write := func(l line) { err = cmp.Or(err, out.Encode(l)) }
		write(line{Point: p})
		for _, t := range p.Topics {
			write(line{Topic: t})
			for i := range t.Partitions {
				write(line{Partition: &t.Partitions[i]})
			}
		}
		for i := range p.Offsets {
			write(line{Offset: &p.Offsets[i]})
		}
		for i := range p.Gaps {
			write(line{Gap: &p.Gaps[i]})
		}
		for part := range slices.Chunk(p.Metadata, maxLineBytes/4) {
			write(line{Metadata: part})
		}
		return err
	})
}

func decode(r io.Reader) (*Point, error) {
	content, err := snapshotformat.NewReader(r)
	if err != nil {
		return nil, err
	}
	if content.Header.Format != format {
		_, err := io.Copy(io.Discard, content) // the header may just be damaged
		return nil, cmp.Or(err, fmt.Errorf("it has the format %.40q; %w", content.Header.Format, errFormat))
	}
	var d decoder
	lines := bufio.NewScanner(content)
	lines.Buffer(nil, maxLineBytes)
	for n := 1; lines.Scan(); n++ {
		var l line
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil || !d.add(l) {
			return nil, cmp.Or(lines.Err(), fmt.Errorf("line %d is invalid or exceeds a limit: %.100s", n, lines.Bytes()))
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if d.point == nil || d.topic != nil && len(d.topic.Partitions) == 0 {
		return nil, errors.New("it ends early")
	}
	return d.point, nil
}

type decoder struct {
	point      *Point
	topic      *Topic // the topic being read
	partitions int
	ends       int64 // the sum of the partitions' end offsets
}

// add adds a line to the point, and reports whether the line is valid at this position.
func (d *decoder) add(l line) bool {
	switch p := d.point; {
	case p == nil:
		d.point = l.Point
		return l.Point != nil
	case l.Topic != nil:
		return d.addTopic(l.Topic)
	case l.Partition != nil:
		return d.topic != nil && d.addPartition(*l.Partition)
	case l.Offset != nil:
		p.Offsets = append(p.Offsets, *l.Offset)
		return l.Offset.Group != "" && l.Offset.Offset >= 0 && d.has(l.Offset.Topic, l.Offset.Partition)
	case l.Gap != nil:
		p.Gaps = append(p.Gaps, *l.Gap)
		return d.has(l.Gap.Topic, l.Gap.Partition)
	default:
		p.Metadata = append(p.Metadata, l.Metadata...)
		return len(l.Metadata) > 0
	}
}

func (d *decoder) addTopic(t *Topic) bool {
	follows := d.topic == nil || d.topic.Name < t.Name && len(d.topic.Partitions) > 0
	d.topic, d.point.Topics = t, append(d.point.Topics, t)
	return follows && metadata.IsTopicName(t.Name) && !settings.IsInternalTopic(t.Name) && topicID.MatchString(t.ID) &&
		t.Replicas > 0 && len(t.Settings)+len(t.Inherited) <= maxSettings
}

func (d *decoder) addPartition(p Partition) bool {
	p.Folder = d.topic.Folder(len(d.topic.Partitions))
	d.topic.Partitions = append(d.topic.Partitions, p)
	d.partitions++
	d.ends += p.End
	return d.partitions <= maxPartitions && d.ends <= maxOffsetSum && 0 <= p.Start && p.Start <= p.End && p.End <= maxOffset &&
		(p.Start == p.End && p.Head == remotelog.Ref{} || chunkName.MatchString(p.Folder+p.Head.Name))
}

func (d *decoder) has(topic string, partition int32) bool {
	t := d.point.Topic(topic)
	return t != nil && partition >= 0 && int(partition) < len(t.Partitions)
}
