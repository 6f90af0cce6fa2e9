//go:build !portable

package compare

import (
	"bufio"
	"os/exec"
	"testing"
)

func TestUsageIncludesThePluginsChildren(t *testing.T) {
	// The inner shell holds 8 MB, and both end with their input.
	plugin := exec.CommandContext(t.Context(), "sh", "-c", `sh -c 'held=$(printf %08000000d 0); echo ready; read line'; exit 0`)
	in, err := plugin.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := plugin.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := plugin.Start(); err != nil {
		t.Fatal(err)
	}
	defer plugin.Wait()
	defer in.Close()
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	alone, err := usageOf(nil, plugin.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	all, err := usageOf([]int{plugin.Process.Pid})
	if err != nil || all.memory < alone.memory+4<<20 || all.cpu <= alone.cpu {
		t.Errorf("the plugin uses %+v with its child, and %+v alone; error %v", all, alone, err)
	}
}
