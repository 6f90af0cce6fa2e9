package broker

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Pods, topics and groups have the same names in many clusters, so no query may combine the series of two.
func TestMonitoringKeepsClustersApart(t *testing.T) {
	for _, tt := range []struct{ file, each, want string }{
		{"alerts.yaml", `\b(sum|min|max|avg|count|topk)( by)? ?\([^)]*`, "by (cluster, namespace, service, job"},
		{"grafana.json", `"expr": .*`, `{cluster=\"$cluster\",namespace=\"$namespace\",service=\"$service\",job=`},
	} {
		text, err := os.ReadFile("../../docs/operations/" + tt.file)
		found := regexp.MustCompile(tt.each).FindAllString(string(text), -1)
		if len(found) == 0 {
			t.Fatalf("%s has no queries: %v", tt.file, err)
		}
		for _, query := range found {
			if strings.Count(query, tt.want) < max(1, strings.Count(query, "{")) {
				t.Errorf("%s: %s lacks %s", tt.file, query, tt.want)
			}
		}
	}
}
