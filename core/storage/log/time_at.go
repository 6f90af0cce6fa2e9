package log

import "errors"

// maxPassed bounds the batches without records that TimeAt passes.
const maxPassed = 1000

var errNoRecordNearby = errors.New("too many batches without records follow the offset")

// TimeAt returns the largest timestamp, in milliseconds, of the first batch that has records for a consumer at offset
// from. found is false if only transaction markers and empty batches come before upTo. It reads nothing but batch
// headers, and verifies no checksum, so the result is good enough only for monitoring.
func (l *Log) TimeAt(from, upTo int64) (timestamp int64, found bool, err error) {
	err = l.reader.stable(func(v *view) (err error) {
		from, upTo, left := max(from, l.pub.start.Load()), min(upTo, l.pub.end.Load()), maxPassed
		timestamp, found = 0, false
		for i := v.covering(from); from < upTo && i < len(v.segments) && v.segments[i].base < upTo && !found && err == nil; i++ {
			timestamp, found, err = v.segments[i].timeAt(from, upTo, &left)
		}
		return err
	})
	return timestamp, found, err
}

func (s *segment) timeAt(from, upTo int64, left *int) (timestamp int64, found bool, err error) {
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	b, _, err := s.find(from, sc)
	for ; err == nil && b != nil && b.BaseOffset() < upTo; b, _, err = sc.Next() {
		if b.Count() > 0 && !b.IsControl() {
			return b.MaxTimestamp(), true, nil
		}
		*left--
		if *left == 0 {
			return 0, false, errNoRecordNearby
		}
	}
	return 0, false, err
}
