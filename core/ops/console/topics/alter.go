package topics

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/history"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/failure"
)

func partitionCount(ctx context.Context, r *frame.Request, topic string) (int, error) {
	layout, err := view.AskLayout(ctx, r.Local(), topic)
	if err != nil {
		return 0, err
	}
	return len(layout.Topics[0].Partitions), nil
}

func growPage(r *frame.Request, has int, problem error) frame.Page {
	page := below(r.Name("topic"), "grow", "Add partitions")
	page.Data, page.Problem = map[string]any{"Topic": r.Name("topic"), "Has": has, "Least": has + 1, "Value": r.Value("partitions")}, problem
	return page
}

func showGrow(ctx context.Context, r *frame.Request) error {
	if r.ReadOnly() {
		return frame.ErrReadOnly
	}
	has, err := partitionCount(ctx, r, r.Name("topic"))
	if err != nil {
		return err
	}
	return r.Render(growPage(r, has, nil))
}

func grow(ctx context.Context, r *frame.Request) error {
	name := r.Name("topic")
	has, err := partitionCount(ctx, r, name)
	if err != nil {
		return err
	}
	wanted, err := count(r.Value("partitions"), "partitions", 32)
	if err == nil && int(wanted) <= has {
		err = invalid("the topic has %s, and partitions cannot be removed; enter a larger number", frame.Plural(has, "partition"))
	}
	if err != nil {
		return r.Render(growPage(r, has, err))
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: int32(wanted)}}
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = failure.ExplainCode(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return r.Render(growPage(r, has, err))
	}
	return r.Done(frame.Path("topics", name), fmt.Sprintf("Topic %s now has %s.", name, frame.Plural(wanted, "partition")))
}

// remove deletes a topic once the person has typed its name.
func remove(ctx context.Context, r *frame.Request) error {
	name := r.Name("topic")
	if internal, ok := settings.FindInternalTopic(name); ok {
		return invalid("%s is an internal topic, and holds %s; only the command quorate topic delete can delete it", name, internal.Holds)
	}
	c := frame.Confirmation{
		Title: "Delete topic " + name + "?", Text: "This cannot be undone. It destroys:",
		Button: "Delete the topic", Type: name, Cancel: frame.Path("topics", name),
	}
	if !r.Confirmed(c) {
		t, err := load(ctx, r, new(map[string]history.Rate))
		if err != nil {
			return err
		}
		c.Items = []string{t.contents(), "its settings", "the offsets that consumer groups have committed for it"}
		return r.Confirm(c)
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames, req.Topics = []string{name}, []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = failure.ExplainCode(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return failure.Of("delete topic "+name, err)
	}
	return r.Done("topics", fmt.Sprintf("Deleted topic %s.", name))
}

// contents describes what the topic holds: "6 partitions with 1,200 records (3 MiB)".
func (t topic) contents() string {
	records := frame.Plural(t.Records, "record")
	if t.Partial {
		records = "an unknown number of records"
	}
	if t.Size > 0 {
		records += " (" + t.SizeText() + ")"
	}
	return frame.Plural(t.Partitions, "partition") + " with " + records
}
