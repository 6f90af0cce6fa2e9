package brokers

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// setting is a setting with the value that one broker uses.
type setting struct {
	Name, Value, Doc string
	Source           string // as in quorate broker config get
	Secret, ReadOnly bool
}

// InWords explains the value, or returns "".
func (s setting) InWords() string { return frame.SettingInWords(s.Name, s.Value) }

func sourceOf(c kmsg.ConfigSource) string {
	switch c {
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return "broker"
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "cluster"
	case kmsg.ConfigSourceStaticBrokerConfig:
		return "file"
	}
	return "default"
}

func stateOf(ctx context.Context, r *frame.Request, b adminclient.Broker) frame.BrokerState {
	var report health.Report
	r.Gather(ctx, r.Health(&report))
	return r.StateOf(b, report)
}

// listSettings asks the broker itself, since only it knows its config file.
func listSettings(ctx context.Context, r *frame.Request) error {
	b, _, err := lookUp(ctx, r)
	if err != nil {
		return err
	}
	if b.Fenced {
		return r.Render(page(b, "down", stateOf(ctx, r, b)))
	}
	name := strconv.Itoa(int(b.ID))
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name}}
	resp, err := req.RequestWith(ctx, r.Kafka.Broker(int(b.ID)))
	if err == nil {
		err = clienterror.ExplainCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	} else if state := stateOf(ctx, r, b); state.Silent {
		return r.Render(page(b, "down", state))
	}
	if err != nil {
		return clienterror.Of("describe the settings of broker "+name, err)
	}
	var set, defaults []setting
	for _, c := range slices.SortedFunc(slices.Values(resp.Resources[0].Configs), frame.By(func(c kmsg.DescribeConfigsResponseResourceConfig) string { return c.Name })) {
		def, _ := settings.Broker(c.Name) // a newer broker may have others, which then lack a meaning
		s := setting{Name: c.Name, Value: *cmp.Or(c.Value, new("")), Doc: def.Doc, Source: sourceOf(c.Source), Secret: c.IsSensitive, ReadOnly: c.ReadOnly}
		if s.Source == "default" {
			defaults = append(defaults, s)
		} else {
			set = append(set, s)
		}
	}
	return r.Render(page(b, "settings", frame.NewTable(r, append(set, defaults...), frame.TableSpec[setting]{
		Noun: "setting", Text: func(s setting) string { return s.Name + " " + s.Source + " " + s.Doc },
		Columns: []frame.Column[setting]{{Title: "Setting"}, {Title: "Value"}, {Title: "Source", Class: "wide"}, {Title: "Meaning", Class: "wide"}},
	})))
}
