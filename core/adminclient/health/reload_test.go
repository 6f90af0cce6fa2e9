package health

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

func TestChangedFilesAreNamed(t *testing.T) {
	acls := &diagnosis.FileEdits{Keys: []string{"kafka/authorizer.enable", "kafka/super.users"}}
	broken := &diagnosis.FileEdits{Unusable: true}
	var f Facts
	f.Evidence.Views = map[int32]diagnosis.View{1: {FileEdits: acls}, 2: {}, 3: {FileEdits: acls}, 4: {FileEdits: broken}}
	want := []string{
		"the config file of brokers 1,3 has changes that wait for a restart: kafka/authorizer.enable, kafka/super.users",
		"the config file of broker 4 has changed, and would be refused at the next start: run quorate config validate on it",
	}
	if got := configReloaded(f); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	f.Evidence.Views = map[int32]diagnosis.View{4: {FileEdits: broken, RefusedReload: "a typing error"}}
	if got := configReloaded(f); len(got) != 1 {
		t.Errorf("got %q, want only the reason of the refusal", got)
	}
}
