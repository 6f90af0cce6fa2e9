package ring

import (
	"encoding/binary"

	"github.com/quorate/quorate/core/storage/disk"
)

// Every format version keeps these rules: a frame's magic, version, sequence and LSN are at fixed
// positions, all frames of a round have one version, and rounds start at multiples of blockSize. A
// torn write therefore never separates these fields.

func knownVersion(v byte) bool { return v == version || v == inPlaceVersion }

// checkVersions keeps frames in a newer format from being mistaken for the end of the log. It returns a
// *disk.VersionError if rounds of an unknown version continue the log at or after LSN end.
func (r *Ring) checkVersions(end uint64) error {
	for _, f := range r.files {
		for at := int64(0); at+HeaderSize <= f.size; at += blockSize {
			var h [HeaderSize]byte
			if err := f.read(h[:], at); err != nil {
				return err
			}
			if at == 0 && binary.BigEndian.Uint64(h[sequenceAt:]) < r.replay.sequence {
				break // not written since the checkpoint
			}
			if !r.isNewerFrame(h[:], at, end) {
				continue
			}
			damaged, err := f.validExceptVersion(h, at)
			if err != nil {
				return err
			}
			if !damaged {
				return &disk.VersionError{File: f.name, Version: int(h[versionAt]), Newest: inPlaceVersion}
			}
		}
	}
	return nil
}

// isNewerFrame reports whether the header h has an unknown version and was committed at LSN end or later. at is its
// position in its file.
func (r *Ring) isNewerFrame(h []byte, at int64, end uint64) bool {
	sequence, lsn := binary.BigEndian.Uint64(h[sequenceAt:]), binary.BigEndian.Uint64(h[lsnAt:])
	if binary.BigEndian.Uint16(h[magicAt:]) != magic || knownVersion(h[versionAt]) || sequence < r.replay.sequence || lsn < end {
		return false
	}
	// Ignore frames that a client forged in its records: they cannot begin a file, or guess a current sequence number.
	return at == 0 || sequence-r.replay.sequence <= uint64(len(r.files))
}

// validExceptVersion reports whether the frame at a position is valid except for a damaged version byte.
func (f *file) validExceptVersion(h [HeaderSize]byte, at int64) (bool, error) {
	h[versionAt] = version
	d, ok := decodeHeader(h[:])
	if !ok || at+HeaderSize+int64(d.length) > f.size {
		return false, nil
	}
	payload := make([]byte, d.length)
	if err := f.read(payload, at+HeaderSize); err != nil {
		return false, err
	}
	valid := d.valid(h[:], payload)
	h[versionAt] = inPlaceVersion
	return valid || d.valid(h[:], payload), nil
}
