package snapshotfile

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"reflect"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/snapshotformat"
)

// Summary describes an archive and its contents.
type Summary struct {
	snapshotformat.Header
	File    string         `json:"file"`
	Bytes   int64          `json:"bytes"` // size of the content
	SHA256  string         `json:"sha256"`
	Records map[string]int `json:"records"` // by kind
}

// ReadArchive reads and decodes a whole archive.
func ReadArchive(file string) (*snapshotformat.Reader, *metadata.Image, error) {
	in, err := open(file)
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	return decodeArchive(file, in)
}

func decodeArchive(file string, in io.Reader) (*snapshotformat.Reader, *metadata.Image, error) {
	r, err := snapshotformat.NewReader(in)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	if r.Header.Format != metadata.SnapshotFormat {
		return nil, nil, fmt.Errorf("%s: this version does not support snapshot format %q", file, r.Header.Format)
	}
	img, err := metadata.ReadSnapshot(r)
	if err == nil {
		_, err = io.Copy(io.Discard, r) // reading to the end verifies the archive
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	return r, img, nil
}

// Inspect verifies the content of an archive and counts its records.
func Inspect(file string, content []byte) (Summary, error) {
	return inspect(file, bytes.NewReader(content))
}

// InspectFile is like Inspect, but reads the file.
func InspectFile(file string) (Summary, error) {
	in, err := open(file)
	if err != nil {
		return Summary{}, err
	}
	defer in.Close()
	return inspect(file, in)
}

func inspect(file string, in io.Reader) (Summary, error) {
	r, img, err := decodeArchive(file, in)
	if err != nil {
		return Summary{}, err
	}
	out := Summary{Header: r.Header, File: file, Bytes: r.Size(), SHA256: hex.EncodeToString(r.Digest()), Records: map[string]int{}}
	for _, rec := range img.Records() {
		out.Records[recordKind(rec)]++
	}
	return out, nil
}

// recordKind returns a record's display name, such as "register broker".
func recordKind(rec metadata.Record) string {
	name := strings.TrimSuffix(reflect.TypeOf(rec).Name(), "Record")
	var b strings.Builder
	for i, c := range name {
		upper := c >= 'A' && c <= 'Z'
		if upper && i > 0 && (name[i-1] < 'A' || name[i-1] > 'Z') {
			b.WriteByte(' ')
		}
		b.WriteRune(c)
	}
	return strings.ToLower(b.String())
}
