// Package topics is the console's pages that list, describe, create, alter, empty and delete topics.
package topics

import (
	"embed"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/timeseries"
)

//go:embed templates
var files embed.FS

// pages are the pages that show rates.
type pages struct{ past *timeseries.History }

// Section returns the pages about topics.
func Section(past *timeseries.History) frame.Section {
	p := pages{past}
	return frame.Section{
		Name: "topics", Files: files, Nav: []frame.Link{{Text: "Topics", URL: "topics"}},
		Routes: []frame.Route{
			{Path: "/topics", Handle: p.list},
			{Path: "/new-topic", Handle: create}, // /topics/new is the topic of that name
			{Path: "/new-topic", Kind: frame.Change, Handle: create},
			{Path: "/topics/{topic}", Handle: p.describe},
			{Path: "/topics/{topic}/settings", Handle: listSettings},
			{Path: "/topics/{topic}/settings/{setting}", Handle: changeSetting},
			{Path: "/topics/{topic}/settings/{setting}", Kind: frame.Change, Handle: changeSetting},
			{Path: "/topics/{topic}/partitions", Handle: grow},
			{Path: "/topics/{topic}/partitions", Kind: frame.Change, Handle: grow},
			{Path: "/topics/{topic}/empty", Handle: empty},
			{Path: "/topics/{topic}/empty", Kind: frame.Change, Handle: empty},
			{Path: "/topics/{topic}/delete", Handle: remove},
			{Path: "/topics/{topic}/delete", Kind: frame.Change, Handle: remove},
		},
	}
}

func resource(topic string) acl.Resource { return acl.Resource{Type: acl.Topic, Name: topic} }

// below returns a page below that of a topic, without its tabs.
func below(topic, template, title string) frame.Page {
	return frame.Page{Template: template, Title: title, Crumbs: []frame.Link{{Text: "Topics", URL: "topics"}, {Text: topic, URL: frame.Path("topics", topic)}}}
}
