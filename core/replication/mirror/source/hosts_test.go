package source

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestHostsThatTheSourceIgnores(t *testing.T) {
	sources := map[string]kmsg.ApiVersionsResponseSupportedFeature{
		"zookeeper": {}, "4.3": {Name: "metadata.version", MaxVersion: 30}, "4.4": {Name: "metadata.version", MaxVersion: 33},
		"level-6": {Name: "quorate.version", MaxVersion: 6}, "level-7": {Name: "quorate.version", MaxVersion: 7},
	}
	const kafka = "zookeeper 4.3 4.4"
	for host, ignoredBy := range map[string]string{
		"*": "", "192.0.2.7": "", "0:0:0:0:0:0:0:1": "", "fe80:0:0:0:0:0:0:1%2": "", "db.example": "",
		"10.0.0.0/8": "zookeeper 4.3 level-6", "2001:db8::/32": "zookeeper 4.3 level-6",
		"::1": kafka, "[0:0:0:0:0:0:0:1]": kafka, "2001:DB8:0:0:0:0:0:1": kafka, "2001:0db8:0:0:0:0:0:1": kafka, "::ffff:192.0.2.7": kafka,
		" 192.0.2.7": kafka, "* ": kafka,
	} {
		acls := &kmsg.DescribeACLsResponse{Resources: []kmsg.DescribeACLsResponseResource{{ACLs: []kmsg.DescribeACLsResponseResourceACL{{Host: host}}}}}
		for name, feature := range sources {
			active, inert, err := answering(acls, &kmsg.ApiVersionsResponse{SupportedFeatures: []kmsg.ApiVersionsResponseSupportedFeature{feature}}).ACLs(t.Context())
			if err != nil || len(active)+len(inert) != 1 || (len(inert) == 1) != strings.Contains(ignoredBy, name) {
				t.Errorf("%q at %s: got %v, and the inert %v: %v", host, name, active, inert, err)
			}
		}
		if _, _, err := answering(acls).ACLs(t.Context()); (err != nil) != (ignoredBy != "") {
			t.Errorf("%q at a source that does not tell its version: got %v", host, err)
		}
	}
}
