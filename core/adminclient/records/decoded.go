package records

import (
	"context"

	"github.com/quorate/quorate/core/adminclient/schemas"
)

// Decoded is a record's key and value as a person reads them. The zero value shows them as they are stored.
type Decoded struct{ Key, Value schemas.Reading }

// DecodeWith makes the following reads decode keys and values.
func (r *Reader) DecodeWith(d *schemas.Decoder) { r.contents = d }

// decodeContents fills in rec.Decoded. A single batch can hold hours of decoding, so it checks the budget for each record.
func (r *Reader) decodeContents(ctx context.Context, rec *Record) error {
	rec.listing = r.listing
	if r.contents == nil || rec.Kind.IsControl() {
		return nil
	}
	if work := r.contents.TakeWork(); work > 0 {
		r.budget.spend(work)
		if err := r.budget.pause(ctx); err != nil {
			return err
		}
	}
	var keyID, valueID []byte
	for name, value := range rec.Headers.All() {
		switch string(name) {
		case schemas.KeyHeader:
			keyID = value
		case schemas.ValueHeader:
			valueID = value
		}
	}
	rec.Decoded = Decoded{r.contents.Key(ctx, rec.Key, keyID), r.contents.Value(ctx, rec.Value, valueID)}
	return nil
}
