package topics

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// setting is a setting with its value for one topic.
type setting struct {
	settings.Setting
	Topic, Value string
	topicID      [16]byte
	Source       kmsg.ConfigSource
	Inherited    string // the value that applies if the topic has none
}

// Own reports whether the value is set on the topic.
func (s setting) Own() bool { return s.Source == kmsg.ConfigSourceDynamicTopicConfig }

// FromBroker reports whether the value comes from a setting of the broker.
func (s setting) FromBroker() bool { return !s.Own() && s.Source != kmsg.ConfigSourceDefaultConfig }

// InWords explains one of the setting's values.
func (s setting) InWords(value string) string { return frame.SettingInWords(s.Name, value) }

// Example returns a value with a unit, if the setting takes one.
func (s setting) Example() string {
	return map[string]string{".ms": "12 h", ".bytes": "500 MiB"}[ending(s.Name)]
}

// Choices returns the values that the setting can have, if they are few.
func (s setting) Choices() []string {
	if s.Type == settings.Boolean {
		return []string{"true", "false"}
	}
	return s.Words()
}

// askSettings returns the settings of the topic in the address: first its own, then the others, each by name.
func askSettings(ctx context.Context, r *frame.Request) (own []setting, err error) {
	topic := r.Name("topic")
	described, _, err := lookUp(ctx, r)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources, req.IncludeSynonyms = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}, true
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	if err != nil {
		return nil, clienterror.Of("describe the settings of topic "+topic, err)
	}
	var others []setting
	for _, c := range resp.Resources[0].Configs {
		def, _ := settings.Topic(c.Name) // this node has answered, so it knows the setting
		s := setting{Setting: def, Topic: topic, topicID: described.TopicID, Value: *cmp.Or(c.Value, new("")), Source: c.Source, Inherited: inherited(def, c.ConfigSynonyms)}
		if s.Own() {
			own = append(own, s)
		} else if !def.Fixed() {
			others = append(others, s)
		}
	}
	return append(own, others...), nil
}

func inherited(def settings.Setting, synonyms []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) string {
	for _, s := range synonyms {
		at := slices.IndexFunc(def.Inherits, func(i settings.Synonym) bool { return i.Name == s.Name })
		if at >= 0 && s.Value != nil && s.Source != kmsg.ConfigSourceDynamicTopicConfig {
			return def.Inherits[at].Convert(*s.Value)
		}
	}
	return def.Default
}

func askSetting(ctx context.Context, r *frame.Request) (setting, error) {
	all, err := askSettings(ctx, r)
	if err != nil {
		return setting{}, err
	}
	at := slices.IndexFunc(all, func(s setting) bool { return s.Name == r.Name("setting") })
	if at < 0 {
		return setting{}, frame.Errorf(http.StatusNotFound, "topics have no setting %q that can be changed", r.Name("setting"))
	}
	return all[at], nil
}

func listSettings(ctx context.Context, r *frame.Request) error {
	all, err := askSettings(ctx, r)
	if err != nil {
		return err
	}
	table := frame.NewTable(r, all, frame.TableSpec[setting]{
		Noun: "setting", Text: func(s setting) string { return s.Name + " " + s.Doc },
		Columns: []frame.Column[setting]{{Title: "Setting"}, {Title: "Value"}, {Title: "Source", Class: "wide"}, {Title: "Meaning", Class: "wide"}},
	})
	page := frame.TopicPage(r.Name("topic"))
	page.Template, page.Data = "settings", map[string]any{"Table": table, "MayChange": r.MayChange(acl.AlterConfigs, resource(r.Name("topic")))}
	return r.Render(page)
}

func settingPage(s setting, typed string, problem error) frame.Page {
	page := below(s.Topic, "setting", s.Name)
	page.Crumbs = append(page.Crumbs, frame.Link{Text: "Settings", URL: frame.Path("topics", s.Topic, "settings")})
	page.Data, page.Problem = map[string]any{"Setting": s, "Typed": typed}, problem
	return page
}

// facts returns what the form and the confirmation say about the setting.
func (s setting) facts() []frame.Fact {
	return []frame.Fact{
		frame.TopicFact(s.Topic, s.topicID),
		{Name: "value", Value: []any{s.Value, s.Own()}, Otherwise: fmt.Sprintf("%s has become %s", s.Name, s.shown(s.Value))},
		{Name: "inherited", Value: s.Inherited, Otherwise: fmt.Sprintf("the default of %s has become %s", s.Name, s.shown(s.Inherited))},
	}
}

// changeSetting shows its form, and takes it.
func changeSetting(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.AlterConfigs, resource(r.Name("topic"))); err != nil {
		return err
	}
	s, err := askSetting(ctx, r)
	if err != nil {
		return err
	}
	refuse := func(problem error) error { return r.Render(settingPage(s, r.Value("value"), problem)) }
	if err := r.About(s.facts()...); err != nil {
		return refuse(err)
	}
	if !r.Submitted() {
		return r.Render(settingPage(s, s.Value, nil))
	}
	change, value, err := s.change(r)
	if err != nil {
		return refuse(err)
	}
	back := frame.Path("topics", s.Topic, "settings")
	if loss := s.loss(value); loss != "" {
		c := frame.Confirmation{
			Title: "Change " + s.Name + "?", Button: "Change the setting", Cancel: back, Items: []string{loss}, About: s.facts(),
			Text: fmt.Sprintf("Changing it from %s to %s lets the brokers permanently delete from topic %s:", s.shown(s.Value), s.shown(value), s.Topic),
		}
		if !r.Confirmed(c) {
			if err := s.alter(ctx, r, change, onlyValidate); err != nil {
				return refuse(err)
			}
			return r.Confirm(c)
		}
	}
	if err := s.alter(ctx, r, change, !onlyValidate); err != nil {
		return refuse(err)
	}
	return r.Done(back, fmt.Sprintf("Changed %s of topic %s from %s to %s.", s.Name, s.Topic, s.shown(s.Value), s.shown(value)))
}

// change reads the submitted form. value is the one that the topic will have.
func (s setting) change(r *frame.Request) (_ kmsg.IncrementalAlterConfigsRequestResourceConfig, value string, err error) {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: s.Name, Op: kmsg.IncrementalAlterConfigOpDelete}
	if r.Value("unset") != "" {
		return change, s.Inherited, nil
	}
	if value, err = frame.PlainSetting(s.Name, r.Value("value")); err != nil {
		return change, "", err
	}
	if value, err = s.Check(value); err != nil {
		return change, "", invalid("%s cannot be %q: %w", s.Name, r.Value("value"), err)
	}
	change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, new(value)
	return change, value, nil
}

const onlyValidate = true

func (s setting) alter(ctx context.Context, r *frame.Request, change kmsg.IncrementalAlterConfigsRequestResourceConfig, validateOnly bool) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: s.Topic, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
	}}
	resp, err := req.RequestWith(ctx, r.Local())
	if err != nil {
		return err
	}
	return clienterror.ExplainCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}

// shown formats a value for a sentence.
func (s setting) shown(value string) string {
	if words := s.InWords(value); words != "" {
		return value + " (" + words + ")"
	}
	return cmp.Or(value, "nothing")
}

// loss names the records that a new value puts at risk, or returns "".
func (s setting) loss(value string) string {
	limit := func(text string) uint64 {
		n, _ := strconv.ParseInt(text, 10, 64) // both values have been checked
		if n < 0 {
			return 1 << 63 // no limit
		}
		return uint64(n)
	}
	gains := func(word string) bool { return strings.Contains(value, word) && !strings.Contains(s.Value, word) }
	switch {
	case s.Name == "retention.ms" && limit(value) < limit(s.Value):
		return "records older than " + cmp.Or(s.InWords(value), value+" ms")
	case s.Name == "retention.bytes" && limit(value) < limit(s.Value):
		return "the oldest records of each partition that is larger than " + cmp.Or(s.InWords(value), value+" B")
	case s.Name == "cleanup.policy" && gains("compact"):
		return "all but the newest record of each key"
	case s.Name == "cleanup.policy" && gains("delete"):
		return "records beyond retention.ms and retention.bytes, even the newest of a key"
	case s.Name == "unclean.leader.election.enable" && gains("true"):
		return "acknowledged records that a new leader lacks, if no in-sync replica is left"
	}
	return ""
}
