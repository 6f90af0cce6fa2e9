package replica

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/core/storage/log"
)

// maxAborted limits the aborted transactions in a response, so that producers cannot inflate it. If
// there are more, the response carries fewer records.
const maxAborted = 4096

// readAttempts limits how often a read starts over because its records were compacted or deleted.
const readAttempts = 3

// readCommitted returns records together with the aborted transactions among them.
func (rd *reader) readCommitted(r ReadRequest, records *log.Span) (ReadResult, error) {
	for attempt := 1; ; attempt++ {
		res, err := rd.withAborted(r, records)
		if err != nil || rd.log.Covers(res.Records) {
			return res, err
		}
		// The transaction index no longer has to cover these records, so aborted ones could pass as committed.
		res.Records.Release()
		records = nil
		if attempt < readAttempts {
			if records, err = rd.spanUpTo(r, rd.fetchable(ReadCommitted)); err != nil {
				return rd.result(nil), err
			}
		}
	}
}

// withAborted is one attempt of readCommitted. It takes over records.
func (rd *reader) withAborted(r ReadRequest, records *log.Span) (ReadResult, error) {
	aborted, err := rd.abortedIn(r, records)
	if err == nil && len(aborted) > maxAborted {
		// Leave later transactions to the next fetch, unless they started before this fetch's offset.
		slices.SortFunc(aborted, func(a, b log.AbortedTransaction) int { return cmp.Compare(a.First, b.First) })
		if end := aborted[maxAborted].First; end > r.Offset {
			records.Release()
			if records, err = rd.spanUpTo(r, end); err == nil {
				aborted, err = rd.abortedIn(r, records)
			}
		}
	}
	if err != nil {
		if records != nil {
			records.Release()
		}
		return rd.result(nil), err
	}
	res := rd.result(records)
	res.Aborted = aborted
	return res, nil
}

// abortedIn returns the aborted transactions among records that begin at r.Offset; never nil.
func (rd *reader) abortedIn(r ReadRequest, records *log.Span) ([]log.AbortedTransaction, error) {
	if records == nil {
		return []log.AbortedTransaction{}, nil
	}
	aborted, err := rd.log.AbortedTransactions(r.Offset, records.End())
	if err != nil {
		return nil, rd.replica.logError("read aborted transactions of", err)
	}
	if aborted == nil {
		aborted = []log.AbortedTransaction{}
	}
	return aborted, nil
}
