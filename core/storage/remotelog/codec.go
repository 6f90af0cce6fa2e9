package remotelog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/quorate/quorate/core/storage/log/producer"
)

const (
	magic       = "QUOTIER"
	version     = 1
	footerBytes = 16 // length, CRC, magic and version
	// maxReadBytes bounds a trailer and a block. The largest batch is smaller.
	maxReadBytes = 256 << 20
)

// Inspect reads the trailer of a chunk of the given size.
func Inspect(chunk io.ReaderAt, size int64) (*Trailer, error) {
	footer, err := readRange(chunk, size-footerBytes, footerBytes)
	if err == nil {
		err = checkMagic(footer)
	}
	if err != nil {
		return nil, err
	}
	length := int64(binary.BigEndian.Uint32(footer)) + footerBytes
	return readTrailer(chunk, size-length, length, decodeTrailer)
}

func checkMagic(b []byte) error {
	switch n := len(b) - 1; {
	case len(b) < footerBytes || string(b[n-len(magic):n]) != magic:
		return fmt.Errorf("%w: it does not end with a trailer", ErrDamaged)
	case b[n] != version:
		return fmt.Errorf("%w, or a newer version of quorate wrote it: it has format version %d", ErrDamaged, b[n])
	}
	return nil
}

func readTrailer(chunk io.ReaderAt, at, size int64, decode func([]byte) (*Trailer, bool)) (*Trailer, error) {
	b, err := readRange(chunk, at, size)
	if err == nil {
		err = checkMagic(b)
	}
	if err != nil {
		return nil, err
	}
	body := len(b) - footerBytes
	if crc32.Checksum(b[:body+4], castagnoli) != binary.BigEndian.Uint32(b[body+4:]) {
		return nil, fmt.Errorf("%w: the CRC of its trailer does not match", ErrDamaged)
	}
	t, ok := decode(b[:body])
	if !ok || t.DataBytes != at {
		return nil, fmt.Errorf("%w: its trailer is inconsistent", ErrDamaged)
	}
	t.TrailerBytes = size
	return t, nil
}

// encode returns the trailer with its footer.
func (t *Trailer) encode() []byte {
	var e encoder
	e.text(t.Folder)
	e.entry(t.Entry)
	e.numbers(t.Birth, t.Start, flag(t.Gaps))
	encodeList(&e, t.Blocks, func(b Block) { e.numbers(b.End, b.Size, b.MaxTime, flag(b.Records), int64(b.CRC)) })
	encodeList(&e, t.Aborted, func(a producer.AbortedTransaction) { e.numbers(a.ProducerID, a.First, a.Last, a.LastStable) })
	e.text(string(t.Producers))
	encodeList(&e, t.Epochs, func(x Epoch) { e.numbers(int64(x.Epoch), x.Start) })
	encodeList(&e, t.Pages, e.entry)
	encodeList(&e, t.Chunks, e.entry)
	b := binary.BigEndian.AppendUint32(e, uint32(len(e)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	return append(append(b, magic...), version)
}

func decodeTrailer(body []byte) (_ *Trailer, ok bool) {
	d := &decoder{rest: body}
	t, ok := d.blocks()
	t.Aborted = decodeList(d, func() producer.AbortedTransaction {
		return producer.AbortedTransaction{ProducerID: d.number(), First: d.number(), Last: d.number(), LastStable: d.number()}
	})
	t.Producers = []byte(d.text())
	t.Epochs = decodeList(d, func() Epoch { return Epoch{int32(d.number()), d.number()} })
	t.Pages, t.Chunks = decodeList(d, d.entry), decodeList(d, d.entry)
	return t, ok && !d.failed && len(d.rest) == 0 && t.covered()
}

// decodeBlocks decodes a trailer up to its blocks.
func decodeBlocks(body []byte) (_ *Trailer, ok bool) { return (&decoder{rest: body}).blocks() }

func (d *decoder) blocks() (_ *Trailer, ok bool) {
	at := int64(0)
	t := &Trailer{Folder: d.text(), Entry: d.entry(), Birth: d.number(), Start: d.number(), Gaps: d.number() != 0}
	t.Blocks = decodeList(d, func() Block {
		b := Block{End: d.number(), At: at, Size: d.number(), MaxTime: d.number(), Records: d.number() != 0, CRC: uint32(d.number())}
		at += b.Size
		return b
	})
	return t, !d.failed && at == t.DataBytes && t.ordered()
}

// ordered reports whether the blocks ascend.
func (t *Trailer) ordered() bool {
	end := t.Base
	for _, b := range t.Blocks {
		if b.End <= end || b.End > t.End || b.Size <= 0 || b.Size > maxReadBytes {
			return false
		}
		end = b.End
	}
	return true
}

// covered reports whether the catalog covers Start to End without a gap or an overlap.
func (t *Trailer) covered() bool {
	lines := slices.Concat(t.Pages, t.page())
	end := min(lines[0].Base, t.Start)
	for _, e := range lines {
		if e.Base != end || e.End <= e.Base {
			return false
		}
		end = e.End
	}
	return true
}

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

type encoder []byte

func (e *encoder) numbers(values ...int64) {
	for _, v := range values {
		*e = binary.AppendVarint(*e, v)
	}
}

func (e *encoder) text(s string) {
	e.numbers(int64(len(s)))
	*e = append(*e, s...)
}

func (e *encoder) entry(x Entry) {
	e.text(x.Name)
	e.numbers(x.DataBytes, x.TrailerBytes, x.Base, x.End, x.Bytes, x.MaxTime, x.Newest)
}

func encodeList[T any](e *encoder, list []T, element func(T)) {
	e.numbers(int64(len(list)))
	for _, x := range list {
		element(x)
	}
}

// decoder returns zeros once it has failed.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() int64 {
	v, n := binary.Varint(d.rest)
	if n <= 0 {
		*d = decoder{failed: true}
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) length() int {
	n := d.number()
	if n < 0 || n > int64(len(d.rest)) {
		*d = decoder{failed: true}
		return 0
	}
	return int(n)
}

func (d *decoder) text() (s string) {
	n := d.length()
	s, d.rest = string(d.rest[:n]), d.rest[n:]
	return s
}

func (d *decoder) entry() Entry {
	return Entry{Ref{d.text(), d.number(), d.number()}, d.number(), d.number(), d.number(), d.number(), d.number()}
}

func decodeList[T any](d *decoder, element func() T) (list []T) {
	for n := d.length(); n > 0 && !d.failed; n-- {
		list = append(list, element())
	}
	return list
}
