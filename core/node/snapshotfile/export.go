// Package snapshotfile reads and writes the files that hold a cluster's metadata. An export is a bare snapshot, written by
// a stopped node. An archive comes from a running node, and adds a header and a checksum.
package snapshotfile

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/outputfile"
	"github.com/quorate/quorate/core/ops/snapshotformat"
)

// WriteExport writes an image as an export.
func WriteExport(ctx context.Context, file *outputfile.File, img *metadata.Image) error {
	var content bytes.Buffer
	if err := img.WriteSnapshot(&content); err != nil {
		return err
	}
	return file.Write(ctx, content.Bytes())
}

// ReadExport reads an export or archive of the given cluster, and returns the image and its encoding. It fails if this
// version would lose part of the metadata, which it detects by encoding the image again and comparing the bytes.
func ReadExport(file, cluster string) (*metadata.Image, []byte, error) {
	in, err := open(file)
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	return decodeExport(file, in.Reader, cluster)
}

// DecodeExport is ReadExport for the content of a file.
func DecodeExport(file string, content []byte, cluster string) (*metadata.Image, []byte, error) {
	return decodeExport(file, bufio.NewReader(bytes.NewReader(content)), cluster)
}

func decodeExport(file string, in *bufio.Reader, cluster string) (*metadata.Image, []byte, error) {
	snapshot, archived := io.Reader(in), isArchive(in)
	if archived { // written by snapshot save
		r, err := snapshotformat.NewReader(in)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", file, err)
		}
		snapshot = r
	}
	sum := sha256.New()
	img, err := metadata.ReadSnapshot(io.TeeReader(snapshot, sum))
	if err != nil && archived {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s is not an export, or it is damaged: %w", file, err)
	}
	var again bytes.Buffer
	if err := img.WriteSnapshot(&again); err != nil {
		return nil, nil, err
	}
	if sha256.Sum256(again.Bytes()) != [sha256.Size]byte(sum.Sum(nil)) {
		return nil, nil, fmt.Errorf("%s contains metadata that this version does not know and would lose; use the version that wrote it", file)
	}
	if img.ClusterID != cluster {
		return nil, nil, fmt.Errorf("%s belongs to cluster %q, but cluster/id is %q", file, img.ClusterID, cluster)
	}
	return img, again.Bytes(), nil
}

// Read reads an export, an archive, or a snapshot's content.
func Read(file string) (*metadata.Image, error) {
	in, err := open(file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if isArchive(in.Reader) {
		_, img, err := decodeArchive(file, in)
		return img, err
	}
	img, err := metadata.ReadSnapshot(in)
	if err != nil {
		return nil, fmt.Errorf("%s is not an export or archive, or it is damaged: %w", file, err)
	}
	return img, nil
}

// Inventory summarises an image in one line.
func Inventory(img *metadata.Image) string {
	topics, partitions, brokers := 0, 0, 0
	for t := range img.Topics() {
		topics++
		partitions += len(t.Partitions)
	}
	for range img.Brokers() {
		brokers++
	}
	return fmt.Sprintf("cluster %s, %s with %s, %s, next producer id %d, next broker epoch %d, feature level %d",
		img.ClusterID, humanize.Plural(topics, "topic"), humanize.Plural(partitions, "partition"), humanize.Plural(brokers, "broker"), img.NextProducerID, img.NextBrokerEpoch, img.FeatureLevel)
}
