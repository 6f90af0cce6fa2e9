package topics

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// empty deletes a topic's records once the person has typed its name. It deletes only those that the confirmation has
// counted, so the form carries the end offsets.
func empty(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.Delete, resource(r.Name("topic"))); err != nil {
		return err
	}
	t, err := load(ctx, r, new(traffic))
	if err != nil {
		return err
	}
	if err := t.checkEmptiable(r); err != nil {
		return err
	}
	c := frame.Confirmation{
		Title: "Empty topic " + t.Name + "?", Button: "Delete the records", Type: t.Name, Cancel: frame.Path("topics", t.Name),
		Text:  "The topic keeps its settings, its groups' offsets and any records that arrive from now on. This cannot be undone. It destroys the contents of:",
		About: []frame.Fact{t.fact(), partitionsFact(t.Partitions)},
	}
	if !r.Confirmed(c) {
		c.Items, c.Seen = []string{t.contents(ctx, r)}, url.Values{"ends": {t.ends().String()}}
		return r.Confirm(c)
	}
	ends, err := records.ParseCursor(r.Value("ends"))
	if err != nil || len(ends) != len(t.Rows) {
		return frame.Errorf(http.StatusBadRequest, "the form is damaged, so nothing has changed; start again")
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

const onlyCompacted = "the topic is only compacted; add delete to its cleanup.policy first"

func (t topic) checkEmptiable(r *frame.Request) error {
	if err := frame.CheckWritable(t.Name, t.Replication.Mirror); err != nil {
		return err
	}
	img, broker := r.Metadata()
	if config := img.TopicConfig(t.Name, broker); config.Compacts() && !config.Deletes() {
		return invalid("topic %s cannot be emptied: %s", t.Name, onlyCompacted)
	}
	if t.Partial {
		return frame.Errorf(http.StatusServiceUnavailable, "the topic cannot be emptied while some partitions have no leader that answers")
	}
	return nil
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
		err = clienterror.Explain(err, onlyCompacted)
	case errors.Is(err, kerr.RequestTimedOut):
		err = clienterror.Explain(err, "some replicas have not deleted their records yet; they will catch up")
	}
	if emptied > 0 {
		return clienterror.Of(fmt.Sprintf("only %d of %d partitions of topic %s were emptied", emptied, partitions, topic), err)
	}
	return clienterror.Of("empty topic "+topic, err)
}
