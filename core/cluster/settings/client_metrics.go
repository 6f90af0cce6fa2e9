package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ClientMetrics lists every setting of a subscription to client metrics (KIP-714).
var ClientMetrics = []Setting{
	{
		Name: "metrics", Type: List, Dynamic: true,
		Doc: "Prefixes of the metrics that clients push; * is all of them.",
	},
	{
		Name: "interval.ms", Type: Int, Default: "300000", valid: within{100, 3_600_000}, Dynamic: true,
		Doc: "Interval between a client's pushes.",
	},
	{
		Name: "match", Type: List, valid: selectorList{}, Dynamic: true,
		Doc: "A client must match all of these selectors; empty: every client.",
	},
}

var clientMetricsIndex = index(ClientMetrics)

// ClientMetric returns the subscription setting with that name.
func ClientMetric(name string) (Setting, bool) {
	return byName(clientMetricsIndex, ClientMetrics, name)
}

var selectors = []string{
	"client_id", "client_instance_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port",
}

// ParseSelectors reads a subscription's match setting. Each pattern must match the whole of the
// client's property that its key names.
func ParseSelectors(list string) (map[string]*regexp.Regexp, error) {
	patterns := map[string]*regexp.Regexp{}
	for _, item := range Split(list) {
		name, pattern, ok := strings.Cut(item, "=")
		if name = strings.TrimSpace(name); !ok || !slices.Contains(selectors, name) {
			return nil, fmt.Errorf("%q is not SELECTOR=PATTERN with one of %s", item, words(selectors))
		}
		compiled, err := regexp.Compile("^(?:" + strings.TrimSpace(pattern) + ")$")
		if err != nil {
			return nil, fmt.Errorf("pattern of %s: %w", name, err)
		}
		patterns[name] = compiled
	}
	return patterns, nil
}

// selectorList accepts the lists that ParseSelectors reads.
type selectorList struct{}

func (selectorList) check(value string) error {
	_, err := ParseSelectors(value)
	return err
}

func (selectorList) String() string {
	return "a list of SELECTOR=PATTERN for " + words(selectors).String()
}
