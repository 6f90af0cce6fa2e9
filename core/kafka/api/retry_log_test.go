package api

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// creatingNothing is a controller that refuses every new topic.
type creatingNothing struct{ Controller }

func (creatingNothing) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreateTopicsResponse()
	for _, t := range req.(*kmsg.CreateTopicsRequest).Topics {
		resp.Topics = append(resp.Topics, kmsg.CreateTopicsResponseTopic{Topic: t.Topic, ErrorCode: int16(protocol.InvalidTopicException)})
	}
	return resp, nil
}

func TestRetriesOfAMistakeAreLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := slog.New(slog.NewTextHandler(&out, nil))
		creator := &topicCreator{forwarder: &forwarder{controller: creatingNothing{}}, log: log}
		retry := func() {
			if _, err := creator.createMissing(t.Context(), []kmsg.CreateTopicsRequestTopic{{Topic: "a_b"}, {Topic: "c_d"}}); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			retry()
		}
		time.Sleep(time.Minute)
		retry()
		for text, want := range map[string]int{"topic=a_b": 2, "topic=c_d": 2, "suppressed=9": 2} {
			if got := strings.Count(out.String(), text); got != want {
				t.Errorf("%q is in %d lines, want %d:\n%s", text, got, want, &out)
			}
		}
	})
}
