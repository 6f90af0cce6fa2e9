package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

func TestSecurityIsRecorded(t *testing.T) {
	opts, dir := Options{RecordGuards: true, KeepGuards: true}, &datadir.Dir{Path: t.TempDir()}
	open := &Node{cfg: configs.Default(), opts: opts}
	secured := &Node{cfg: configs.Default(), opts: opts, log: slog.New(slog.DiscardHandler)}
	secured.cfg.Listeners[0].SASL = []string{"PLAIN"}

	if err := open.checkGuards(dir); err != nil {
		t.Errorf("before the secured node has served: %v", err)
	}
	secured.recordGuards(dir)
	if err := open.checkGuards(dir); err == nil || !strings.Contains(err.Error(), "was secured with auth") {
		t.Errorf("got %v, want a refusal", err)
	}
	if err := secured.checkGuards(dir); err != nil {
		t.Errorf("with the same security: %v", err)
	}
}
