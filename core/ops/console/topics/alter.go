package topics

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// lookUp returns the topic that the address names, and the source of its mirror, if any.
func lookUp(ctx context.Context, r *frame.Request) (t kmsg.MetadataResponseTopic, mirror string, err error) {
	name := r.Name("topic")
	layout, err := adminclient.AskLayout(ctx, r.Local(), name)
	if err != nil {
		return t, "", err
	}
	return layout.Topics[0], layout.Replication.Topics[name].Mirror, nil
}

func growPage(r *frame.Request, has int, problem error) frame.Page {
	page := below(r.Name("topic"), "grow", "Add partitions")
	page.Data, page.Problem = map[string]any{"Topic": r.Name("topic"), "Has": has, "Least": has + 1, "Value": r.Value("partitions")}, problem
	return page
}

// grow shows its form, and takes it.
func grow(ctx context.Context, r *frame.Request) error {
	name := r.Name("topic")
	if err := r.Require(acl.Alter, resource(name)); err != nil {
		return err
	}
	t, mirror, err := lookUp(ctx, r)
	if err != nil {
		return err
	}
	if err := frame.CheckWritable(name, mirror); err != nil {
		return err
	}
	has := len(t.Partitions)
	err = r.About(frame.TopicFact(name, t.TopicID), partitionsFact(has))
	if err != nil || !r.Submitted() {
		return r.Render(growPage(r, has, err))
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
		err = clienterror.ExplainCode(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return r.Render(growPage(r, has, err))
	}
	return r.Done(frame.Path("topics", name), fmt.Sprintf("Topic %s now has %s.", name, frame.Plural(wanted, "partition")))
}

func partitionsFact(count int) frame.Fact {
	return frame.Fact{Name: "partitions", Value: count, Otherwise: "the topic has got more partitions"}
}
