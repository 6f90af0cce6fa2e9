package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// outline returns the outlines of a directory with one file, pod-0.yaml.
func outline(t *testing.T, content string) outlines {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "pod-0.yaml"), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	all, err := readOutlines(dir)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestChangesThatStopEveryNode(t *testing.T) {
	const (
		address = "cluster: {advertise: 'pod-0.cluster.local:7001'}\n"
		nowhere = address + "kafka: {wal.dir: /dev/null/wal}"
	)
	for _, tt := range []struct{ name, from, to, want string }{
		{name: "a setting", from: address, to: address + "kafka: {num.partitions: 6}"},
		{name: "a mistyped domain", from: address, to: "cluster: {advertise: 'pod-0.cluster.locl:7001'}", want: "keep clusterDomain"},
		{name: "a commit log in no volume", from: address, to: nowhere, want: "extraVolumeMounts"},
		{name: "a commit log in a volume", from: address, to: address + "kafka: {wal.dir: '" + t.TempDir() + "/new/wal'}"},
		{name: "a volume that only the nodes mount", from: nowhere, to: nowhere},
	} {
		if err := checkChange(outline(t, tt.from), outline(t, tt.to), true); (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestLeavingAPluginNeedsItsFiles(t *testing.T) {
	present, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	paths := strings.NewReplacer("PRESENT", present, "GONE", filepath.Join(t.TempDir(), "gone"))
	const (
		on, off    = "backend: pg", "backend: etcd-raft"
		plugin     = ", backends: {pg: {external: {path: PRESENT}}}"
		gonePlugin = ", backends: {pg: {external: {path: GONE}}}"
		secret     = ", backends: {pg: {external: {path: PRESENT}, options: {url_file: PRESENT}}}"
		goneSecret = ", backends: {pg: {external: {path: PRESENT}, options: {url_file: GONE}}}"
	)
	for _, tt := range []struct{ name, from, to, want string }{
		{name: "between built-in backends", from: "backend: hashicorp-raft", to: off},
		{name: "to a plugin", from: off, to: on + plugin},
		{name: "a new build", from: on + gonePlugin, to: on + plugin},
		{name: "only the backend changes", from: on + secret, to: off + secret},
		{name: "the image still defines it", from: on, to: off + plugin},
		{name: "the image no longer defines it", from: on, to: off, want: "would lack that plugin: first change only backend to etcd-raft"},
		{name: "its section goes, and its files stay", from: on + secret, to: off},
		{name: "its section and its executable go", from: on + gonePlugin, to: off, want: "its executable GONE"},
		{name: "its section stays, and its executable goes", from: on + gonePlugin, to: off + gonePlugin, want: "its executable GONE"},
		{name: "its executable moves", from: on + gonePlugin, to: off + plugin},
		{name: "a path that goes", from: "backend: GONE", to: off, want: "its executable GONE"},
		{name: "an unnamed plugin that goes", from: "backend: external, external: {path: GONE}", to: off, want: "its executable GONE"},
		{name: "its secret goes", from: on + goneSecret, to: off + plugin, want: "its url_file GONE"},
		{name: "its secret moves", from: on + goneSecret, to: off + secret},
		{name: "its secret becomes a value", from: on + goneSecret, to: off + ", backends: {pg: {options: {url: a}}}"},
		{name: "a file that only the nodes see", from: on + goneSecret, to: off + goneSecret},
		{name: "after the switch", from: off + gonePlugin, to: off},
	} {
		from := outline(t, paths.Replace("consensus: {"+tt.from+"}"))["pod-0.yaml"]
		to := outline(t, paths.Replace("consensus: {"+tt.to+"}"))["pod-0.yaml"]
		if err := checkSwitch(from, to); (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), paths.Replace(tt.want)) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}
