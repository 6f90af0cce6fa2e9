package topics

import (
	"context"
	"fmt"
	"net/url"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/protocol/grouplag"
)

// busyField marks a confirmation that has said that records keep arriving.
const busyField = "busy"

// remove deletes a topic once the person has typed its name.
func remove(ctx context.Context, r *frame.Request) error {
	name := r.Name("topic")
	if err := checkDeletable(r, name); err != nil {
		return err
	}
	t, err := load(ctx, r, new(traffic))
	if err != nil {
		return err
	}
	c := frame.Confirmation{
		Title: "Delete topic " + name + "?", Text: "This cannot be undone. It destroys:",
		Button: "Delete the topic", Type: name, Cancel: frame.Path("topics", name),
		About: []frame.Fact{t.fact(), partitionsFact(t.Partitions)},
	}
	// New records refuse the answer once. The next question includes them, or a topic in use could never be deleted.
	ends := frame.Fact{Name: "ends", Value: t.ends(), Otherwise: "the number of the topic's records has changed"}
	sameTopic := r.About(c.About...) == nil
	warned := sameTopic && r.HTTP.PostForm.Has(busyField)
	if !warned {
		c.About = append(c.About, ends)
	}
	if r.Confirmed(c) {
		return deleteByID(ctx, r, t)
	}
	c.Items = []string{t.contents(ctx, r), "its settings", "the offsets that consumer groups have committed for it"}
	c.Seen = url.Values{busyField: nil}
	if warned || sameTopic && r.Changed(ends) {
		c.Items = append(c.Items, "every record that arrives until you confirm")
		c.Seen.Set(busyField, "yes")
	}
	return r.Confirm(c)
}

func checkDeletable(r *frame.Request, name string) error {
	if internal, ok := settings.FindInternalTopic(name); ok {
		return invalid("%s is an internal topic, and holds %s; only the command quorate topic delete can delete it", name, internal.Holds)
	}
	if err := r.Require(acl.Delete, resource(name)); err != nil {
		return err
	}
	img, broker := r.Metadata()
	if t, exists := img.Topic(name); exists && !broker.Bool("delete.topic.enable") && !img.IsRestoring(t.ID) {
		return invalid("topics cannot be deleted in this cluster; to allow it, run quorate broker config set delete.topic.enable=true")
	}
	return nil
}

// deleteByID cannot reach a topic that has replaced t.
func deleteByID(ctx context.Context, r *frame.Request, t topic) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.id}}
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return clienterror.Of("delete topic "+t.Name, err)
	}
	return r.Done("topics", fmt.Sprintf("Deleted topic %s.", t.Name))
}

// contents describes what the topic holds: "6 partitions with 1,200 records (3 MiB)".
func (t topic) contents(ctx context.Context, r *frame.Request) string {
	held := "an unknown number of records"
	if !t.Partial {
		offsets := map[adminclient.PartitionID][]grouplag.Run{}
		for _, p := range t.Rows {
			if p.End > p.Start {
				offsets[adminclient.PartitionID{Topic: t.Name, Partition: p.Partition}] = []grouplag.Run{{First: p.Start, Last: p.End - 1}}
			}
		}
		held = records.Count(ctx, r.Kafka, r.Decoder(), offsets).Words(frame.Plural)
	}
	if t.Size > 0 {
		held += " (" + t.SizeText() + ")"
	}
	return frame.Plural(t.Partitions, "partition") + " with " + held
}
