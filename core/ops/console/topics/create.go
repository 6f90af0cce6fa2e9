package topics

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/parse"
)

func mayCreate(r *frame.Request) bool {
	return r.MayChange(acl.Create, acl.TheCluster) || r.MayChangeSome(acl.Create, acl.Topic)
}

func createPage(form url.Values, problem error) frame.Page {
	return frame.Page{Template: "create", Title: "Create a topic", Crumbs: []frame.Link{{Text: "Topics", URL: "topics"}}, Data: form, Problem: problem}
}

// create shows its form, and takes it. The form has no facts: the brokers refuse a name that is taken.
func create(ctx context.Context, r *frame.Request) error {
	if r.ReadOnly() {
		return frame.ErrReadOnly
	}
	if !mayCreate(r) {
		return frame.Errorf(http.StatusForbidden, "that needs the permission to create a topic, which %s does not have", r.Principal)
	}
	if err := r.About(); err != nil || !r.Submitted() {
		return r.Render(createPage(r.HTTP.PostForm, err))
	}
	notice, err := createTopic(ctx, r)
	if err != nil {
		return r.Render(createPage(r.HTTP.PostForm, err))
	}
	return r.Done(frame.Path("topics", r.Value("name")), notice)
}

func createTopic(ctx context.Context, r *frame.Request) (notice string, err error) {
	partitions, err := count(r.Value("partitions"), "partitions", 32)
	if err != nil {
		return "", err
	}
	replicas, err := count(r.Value("replicas"), "replicas", 16)
	if err != nil {
		return "", err
	}
	configs, err := parseSettings(r.Value("settings"))
	if err := cmp.Or(err, checkRetention(r.Value("retention.ms"))); err != nil {
		return "", err
	}
	for _, key := range []string{"retention.ms", "cleanup.policy", settings.Replication} {
		value, err := frame.PlainSetting(key, r.Value(key))
		if err != nil {
			return "", err
		}
		if value != "" && configs[key] != nil {
			return "", invalid("%s is set twice: in its own field, and among the other settings", key)
		} else if value != "" {
			configs[key] = &value
		}
	}
	wanted := kmsg.CreateTopicsRequestTopic{Topic: r.Value("name"), NumPartitions: int32(partitions), ReplicationFactor: int16(replicas)}
	for key, value := range configs {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
	}
	return sendCreate(ctx, r, wanted)
}

func sendCreate(ctx context.Context, r *frame.Request, wanted kmsg.CreateTopicsRequestTopic) (notice string, err error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{wanted}
	resp, err := req.RequestWith(ctx, r.Local())
	if err != nil {
		return "", err
	}
	t := resp.Topics[0]
	if err := clienterror.ExplainCode(t.ErrorCode, t.ErrorMessage); err != nil {
		return "", err
	}
	if t.NumPartitions < 0 { // hidden from a person who may not describe its settings
		return fmt.Sprintf("Created topic %s.", t.Topic), nil
	}
	notice = fmt.Sprintf("Created topic %s with %s and %s.", t.Topic, frame.Plural(t.NumPartitions, "partition"), frame.Plural(int(t.ReplicationFactor), "replica"))
	return notice, nil
}

func invalid(format string, args ...any) error {
	return frame.Errorf(http.StatusUnprocessableEntity, format, args...)
}

// count parses a positive number that fits into the given bits. An empty text gives -1, the broker's default.
func count(text, of string, bits int) (int64, error) {
	if text == "" {
		return -1, nil
	}
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil || n < 1 {
		return 0, invalid("the number of %s must be a whole number from 1 to %d, not %q", of, 1<<(bits-1)-1, text)
	}
	return n, nil
}

// comment matches the comment lines of a properties file, and a remark after a value. No topic setting contains a #.
var comment = regexp.MustCompile(`^!.*|#.*`)

// parseSettings parses lines of key=value.
func parseSettings(text string) (map[string]*string, error) {
	configs := map[string]*string{}
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(comment.ReplaceAllString(parse.Clean(line), ""), "=")
		switch key = strings.ToLower(strings.TrimSpace(key)); {
		case key == "" && !ok:
		case key == "" || !ok:
			return nil, invalid("the line %q of the settings is not like key=value", strings.TrimSpace(line))
		case configs[key] != nil:
			return nil, invalid("%s is set twice", key)
		default:
			plain, err := frame.PlainSetting(key, parse.Clean(value))
			if err != nil {
				return nil, err
			}
			configs[key] = &plain
		}
	}
	return configs, nil
}
