package log

import "github.com/quorate/quorate/core/storage/disk"

// scrubBytes is how much Scrub reads between two calls of its callback.
const scrubBytes = 1 << 20

// Scrubbed is a step of Scrub.
type Scrubbed struct {
	Offset int64   // everything before it has been read
	Bytes  int64   // since the last step
	Damage *Damage // nil unless the step ends with damage
	Blank  int64   // how many offsets just before Offset a repair has left without records, as a skip does
}

// Scrub reads the offsets [from, upTo) from the disk, past the page cache, and adds what it finds to Damage. From time
// to time it calls progress, which may wait, and whose error ends the scrub. Damage is not an error.
func (l *Log) Scrub(from, upTo int64, progress func(Scrubbed) error) error {
	for {
		var w walk
		var file disk.File
		// The maintainer keeps the name from passing to another file before it is open.
		err := l.maintain(func(maintainer) (err error) {
			end := l.End()
			if from = max(from, l.Start()); from >= min(upTo, end) {
				return nil
			}
			v := l.pub.view.Load()
			i := v.covering(from)
			w = l.pub.walk(v.segments[i], segmentEnd(v.segments, i, end))
			if err := w.s.file.Flush(); err != nil {
				return l.health.fail("append", err)
			}
			file, err = disk.OpenUncached(l.dir.fsys, w.s.name())
			return err
		})
		switch {
		case w.s == nil:
			return err
		case isNotExist(err):
			d := Damage{From: w.s.base, To: w.bound, File: w.s.name(), Bytes: w.sc.Limit, Reason: "the file is missing"}
			l.reader.report(w.s, d)
			from, err = w.bound, progress(Scrubbed{Offset: w.bound, Damage: &d})
		case err == nil:
			w.sc.File = file
			from, err = l.reader.scrub(&w, from, upTo, progress)
			err = joinClose(err, file)
		}
		w.release()
		if err != nil {
			return err
		}
	}
}

// scrub implements Log.Scrub for one segment, and returns the offset that it has reached.
func (r *reader) scrub(w *walk, from, upTo int64, progress func(Scrubbed) error) (reached int64, err error) {
	var unreported int64
	reached = from
	err = w.each(from, func(st stride) (bool, error) {
		var blank int64
		if st.damage == nil {
			if isBlank(st.batch) {
				blank = int64(st.batch.LastOffsetDelta()) + 1
			}
			unreported += int64(st.batch.Size())
		} else {
			if r.removed(w.s) {
				return false, nil
			}
			r.report(w.s, *st.damage)
			unreported += st.damage.Bytes
		}
		if reached = w.offset; st.damage == nil && blank == 0 && unreported < scrubBytes && reached < min(upTo, w.bound) {
			return true, nil
		}
		err := progress(Scrubbed{reached, unreported, st.damage, blank})
		unreported = 0
		return reached < upTo && !r.removed(w.s), err
	})
	if err != nil {
		return reached, err
	}
	if err := r.checkTxnIndex(w.s); err != nil && !isDamage(err) && !r.removed(w.s) { // damaged batches are reported above
		return reached, err
	}
	return reached, nil
}
