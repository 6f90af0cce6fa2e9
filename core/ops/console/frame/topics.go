package frame

import (
	"net/http"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// TopicPage returns the frame of a page about a topic. Several sections have such pages.
func TopicPage(topic string) Page {
	tab := func(text, page string, needs acl.Operation) Link {
		return Link{Text: text, URL: Path("topics", topic, page), Needs: needs, On: acl.Resource{Type: acl.Topic, Name: topic}}
	}
	return Page{Title: topic, Crumbs: []Link{{Text: "Topics", URL: "topics"}}, Tabs: []Link{
		{Text: "Partitions", URL: Path("topics", topic)},
		tab("Records", "records", acl.Read), tab("Search", "search", acl.Read), tab("Live tail", "tail", acl.Read),
		tab("Produce", "produce", acl.Describe), // it explains a missing permission to write
		tab("Settings", "settings", acl.DescribeConfigs),
	}}
}

// CheckWritable refuses to change the records or partitions of a topic that only the brokers write to. mirror is the
// source of its mirror, if any.
func CheckWritable(topic, mirror string) error {
	switch {
	case settings.IsInternalTopic(topic):
		return Errorf(http.StatusUnprocessableEntity, "only the brokers write to this topic")
	case mirror == metadata.RestoreSource:
		return Errorf(http.StatusUnprocessableEntity, "this topic is read-only until its restore from a backup has finished")
	case mirror != "":
		return Errorf(http.StatusUnprocessableEntity, "this topic is a mirror of %s, and is read-only until quorate mirror promote makes it writable", mirror)
	}
	return nil
}

// TopicFact identifies a topic, so that a form does not reach a later one of the same name.
func TopicFact(name string, id [16]byte) Fact {
	return Fact{Name: "topic", Value: id, Otherwise: "topic " + name + " was deleted and created again"}
}
