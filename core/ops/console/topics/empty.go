package topics

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/history"
	"github.com/quorate/quorate/core/view/failure"
	"github.com/quorate/quorate/core/view/records"
)

// empty deletes a topic's records once the person has typed its name. It deletes only those that the confirmation has
// counted, so the form carries the topic's id and its end offsets.
func empty(ctx context.Context, r *frame.Request) error {
	if r.ReadOnly() {
		return frame.ErrReadOnly
	}
	t, err := load(ctx, r, new(map[string]history.Rate))
	if err != nil {
		return err
	}
	c := frame.Confirmation{
		Title: "Empty topic " + t.Name + "?", Button: "Delete the records", Type: t.Name, Cancel: frame.Path("topics", t.Name),
		Text: "The topic keeps its settings, its groups' offsets and any records that arrive from now on. This cannot be undone. It destroys the contents of:",
	}
	if !r.Confirmed(c) {
		return t.confirmEmpty(r, c)
	}
	ends, err := records.ParseCursor(r.Value("ends"))
	if err != nil || r.Value("id") != t.ID || len(ends) > len(t.Rows) {
		return frame.Errorf(http.StatusConflict, "the confirmation is for another topic of this name, so nothing has changed; start again")
	}
	var before kadm.Offsets
	for partition, end := range ends {
		before.AddOffset(t.Name, int32(partition), max(end, 0), -1) // -1 would mean the present end
	}
	deleted, err := r.Admin.DeleteRecords(ctx, before)
	if err := emptyFailure(t.Name, len(ends), deleted, err); err != nil {
		return err
	}
	return r.Done(c.Cancel, fmt.Sprintf("Emptied topic %s.", t.Name))
}

func (t topic) confirmEmpty(r *frame.Request, c frame.Confirmation) error {
	switch {
	case !r.May(acl.Delete, resource(t.Name)):
		return frame.Errorf(http.StatusForbidden, "that needs the permission to delete this topic, which %s does not have", r.Principal)
	case t.Internal:
		return invalid("only the brokers delete records of this topic")
	case t.Partial:
		return frame.Errorf(http.StatusServiceUnavailable, "the topic cannot be emptied while some partitions have no leader that answers")
	}
	ends := make([]string, len(t.Rows))
	for i, p := range t.Rows {
		ends[i] = strconv.FormatInt(p.End, 10)
	}
	c.Items, c.Seen = []string{t.contents()}, url.Values{"id": {t.ID}, "ends": {strings.Join(ends, ".")}}
	return r.Confirm(c)
}

// emptyFailure explains the first failure, and says how far the others got. It returns nil if all partitions are empty.
func emptyFailure(topic string, partitions int, deleted kadm.DeleteRecordsResponses, err error) error {
	emptied := 0
	for _, d := range deleted.Sorted() {
		if d.Err == nil {
			emptied++
		} else if err == nil {
			err = d.Err
		}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.PolicyViolation):
		err = failure.Explain(err, "the topic is only compacted; add delete to its cleanup.policy first")
	case errors.Is(err, kerr.RequestTimedOut):
		err = failure.Explain(err, "some replicas have not deleted their records yet; they will catch up")
	}
	if emptied > 0 {
		return failure.Of(fmt.Sprintf("only %d of %d partitions of topic %s were emptied", emptied, partitions, topic), err)
	}
	return failure.Of("empty topic "+topic, err)
}
