//go:build integration && linux

package container

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/test/must"
)

const (
	chart = repository + "/configs/helm/quorate"
	// The release and its namespace, where the chart is only rendered.
	release, releaseNamespace = "events", "shop"
	kubernetesVersion         = "1.35.0"
)

// object holds the parts of Kubernetes objects that the tests read.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		// A service.
		PublishNotReadyAddresses bool
		ExternalTrafficPolicy    string
		LoadBalancerSourceRanges []string
		Ports                    []struct{ NodePort int }
		// A StatefulSet or a job.
		Template             json.RawMessage
		VolumeClaimTemplates []struct{ APIVersion, Kind string }
		// A PrometheusRule.
		Groups []any
	}
}

// template returns the output of helm template for values in YAML.
func template(values string, flags ...string) (string, error) {
	cmd := exec.Command("helm", "template", release, chart, "-n", releaseNamespace, "--kube-version", kubernetesVersion, "-f", "-")
	cmd.Args, cmd.Stdin = append(cmd.Args, flags...), strings.NewReader(values)
	return output(cmd)
}

func objectsIn(t *testing.T, manifest string) (all []object) {
	t.Helper()
	for in := yaml.NewDecoder(strings.NewReader(manifest)); ; {
		var tree any
		err := in.Decode(&tree)
		if errors.Is(err, io.EOF) {
			return all
		}
		must.NoError(t, err)
		text, err := json.Marshal(tree) // whose decoder matches names in any case
		must.NoError(t, err)
		var o object
		must.NoError(t, json.Unmarshal(text, &o))
		all = append(all, o)
	}
}

func ofKind(all []object, kind string) []object {
	return slices.DeleteFunc(slices.Clone(all), func(o object) bool { return o.Kind != kind })
}

func rendered(t *testing.T, values string, flags ...string) []object {
	t.Helper()
	manifest, err := template(values, flags...)
	must.NoError(t, err)
	return objectsIn(t, manifest)
}
