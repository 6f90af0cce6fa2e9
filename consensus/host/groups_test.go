package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func specWithoutGroups(dir string) Spec {
	spec := specIn(dir)
	spec.Groups, spec.GroupsDir = nil, filepath.Join(dir, "groups")
	return spec
}

func groupFile(spec Spec, id consensus.GroupID) string {
	return filepath.Join(spec.Start.DataDir, fmt.Sprintf("group-%d", id))
}

func open(t *testing.T, c *client, ids ...consensus.GroupID) {
	t.Helper()
	for _, id := range ids {
		if err := c.OpenGroup(t.Context(), consensus.GroupSpec{ID: id, Mode: consensus.OpenBootstrap}); err != nil {
			t.Fatal(err)
		}
	}
}

// leads waits, only on LeaderFor's channel, until this replica leads a group in a term above after.
func leads(t *testing.T, c *client, id consensus.GroupID, after uint64) uint64 {
	t.Helper()
	for {
		l, changed := c.LeaderFor(id)
		if l.Role == consensus.LeaderReady && l.Term > after {
			return l.Term
		}
		<-changed
	}
}

func enqueue(c *client, id consensus.GroupID, term, sequence uint64, data string) <-chan consensus.Result {
	return c.Enqueue(consensus.Proposal{Group: id, Term: term, Sequence: sequence, Data: []byte(data)})
}

func wantGroups(t *testing.T, c *client, want ...consensus.GroupID) {
	t.Helper()
	if got, err := c.Groups(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Fatalf("groups: got %v, %v; want %v", got, err, want)
	}
}

// follow subscribes to a group. It returns the proposed data, and the error that ends the subscription.
func follow(ctx context.Context, c *client, id consensus.GroupID) (<-chan string, <-chan error) {
	data, ended := make(chan string, 16), make(chan error, 1)
	go func() {
		ended <- c.Subscribe(ctx, id, 1, func(b consensus.Batch) error {
			for _, e := range b.Entries {
				if !e.Internal {
					data <- string(e.Data)
				}
			}
			return nil
		})
	}()
	return data, ended
}

func TestOpenedGroupOutlivesFailures(t *testing.T) {
	spec := specWithoutGroups(t.TempDir())
	h := launch(t, spec)
	_, opened := h.LeaderFor(2)
	open(t, h.client, 2, 2)
	<-opened
	data, ended := follow(t.Context(), h.client, 2)
	var term uint64
	for _, failure := range []string{orderFail, orderFail, orderFail, orderCrash, ""} {
		term = leads(t, h.client, 2, term)
		<-enqueue(h.client, 2, term, 1, "before "+failure)
		select {
		case got := <-data:
			if got != "before "+failure {
				t.Fatalf("delivered %q before %q", got, failure)
			}
		case err := <-ended:
			t.Fatalf("the subscription ended before %q: %v", failure, err)
		}
		if failure != "" {
			enqueue(h.client, 2, term, 2, failure)
		}
	}
	if n := h.Health().Restarts; n != 1 {
		t.Errorf("%d restarts, want one for the crash only", n)
	}
	_, destroyed := h.LeaderFor(2)
	if err := h.DestroyGroup(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	<-destroyed
	if err := <-ended; !errors.Is(err, consensus.ErrGroupNotFound) {
		t.Errorf("the subscription ended with %v", err)
	}
	if l, _ := h.LeaderFor(2); l != (consensus.Leadership{}) || len(h.groups.all()) > 0 {
		t.Errorf("left behind: %+v, %v", l, h.groups.all())
	}
	wantGroups(t, h.client)
}

func TestLostGroupSparesTheOthers(t *testing.T) {
	spec := specWithoutGroups(t.TempDir())
	h := launch(t, spec)
	open(t, h.client, 2, 3)
	lost, term := leads(t, h.client, 2, 0), leads(t, h.client, 3, 0)
	path := groupFile(spec, 2)
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	enqueue(h.client, 3, term, 1, orderCrash)
	term = leads(t, h.client, 3, term)
	if err := h.OpenGroup(t.Context(), consensus.GroupSpec{ID: 2, Mode: consensus.OpenBootstrap}); !errors.Is(err, consensus.ErrDataIncompatible) {
		t.Errorf("opening a group that has lost its data: got %v", err)
	}
	if err := os.Rename(path+".away", path); err != nil {
		t.Fatal(err)
	}
	leads(t, h.client, 2, lost)
	if r := <-enqueue(h.client, 3, term, 1, "x"); r.Outcome != consensus.Committed || h.Health().Restarts != 1 {
		t.Errorf("the other group: %+v after %d restarts", r, h.Health().Restarts)
	}
}

func TestStorageFailureWhileOpeningIsFinal(t *testing.T) {
	h := launch(t, specWithoutGroups(t.TempDir()))
	if err := h.OpenGroup(t.Context(), consensus.GroupSpec{ID: 2, Name: orderStorage, Mode: consensus.OpenBootstrap}); err == nil {
		t.Error("the group was opened")
	}
	if failed, ok := errors.AsType[*FailedError](<-h.ended); !ok || failed.ExitCode != consensus.ExitStorage {
		t.Errorf("the host ended with %v, want exit code 74", failed)
	}
}

func TestGroupsOnDisk(t *testing.T) {
	spec := specWithoutGroups(t.TempDir())
	h := launch(t, spec)
	open(t, h.client, 10, 2, 3)
	h.stop()
	<-h.ended
	if err := h.OpenGroup(t.Context(), consensus.GroupSpec{ID: 4, Mode: consensus.OpenBootstrap}); !errors.Is(err, consensus.ErrUnavailable) {
		t.Errorf("opening a group without a plugin: got %v", err)
	}
	wantGroups(t, h.client, 2, 3, 10)

	h = launch(t, spec)
	wantGroups(t, h.client, 2, 3, 10)
	if err := os.Remove(groupFile(spec, 10)); err != nil { // as after a crash in the middle of DestroyGroup
		t.Fatal(err)
	}
	for _, id := range []consensus.GroupID{3, 3, 10, 99} {
		if err := h.DestroyGroup(t.Context(), id); err != nil {
			t.Errorf("destroy group %d: %v", id, err)
		}
		if _, err := os.Stat(groupFile(spec, id)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the data of group %d: %v", id, err)
		}
	}
	wantGroups(t, h.client, 2)
}

func TestGroupsInProcess(t *testing.T) {
	c := inProc(t).(*Embedded).client
	open(t, c, 2)
	term := leads(t, c, 2, 0)
	enqueue(c, 2, term, 1, orderFail)
	leads(t, c, 2, term)
	wantGroups(t, c, consensus.Metadata, 2)
	if err := c.DestroyGroup(t.Context(), consensus.Metadata); !errors.Is(err, consensus.ErrInvalidArgument) {
		t.Errorf("destroying a group of the launch: got %v", err)
	}
}

func TestOpenedGroupsAreHandedOverAtAStop(t *testing.T) {
	spec := specWithoutGroups(t.TempDir())
	spec.Start.Options = options(t, map[string]string{"transfer": "works"})
	h := launch(t, spec)
	open(t, h.client, 2, 3)
	leads(t, h.client, 2, 0)
	leads(t, h.client, 3, 0)
	h.stop()
	<-h.ended
	for _, id := range []consensus.GroupID{2, 3} {
		if _, err := os.Stat(groupFile(spec, id) + "-handed-over"); err != nil {
			t.Errorf("group %d: %v", id, err)
		}
	}
}

// Each batch is checked when the next one arrives, which is the last moment at which it is valid.
func TestBorrowedEntriesLastUntilTheNextBatch(t *testing.T) {
	c := inProc(t).(*Embedded).client
	term := leads(t, c, consensus.Metadata, 0)
	content := func(index uint64) string { return strings.Repeat(string(rune('a'+index%26)), 40_000) }
	var previous consensus.Entry
	enough := errors.New("enough")
	err := c.SubscribeBorrowing(t.Context(), consensus.Metadata, 1, func(b consensus.Batch) error {
		if previous.Index > 1 && string(previous.Data) != content(previous.Index) {
			return fmt.Errorf("entry %d was overwritten", previous.Index)
		}
		if len(b.Entries) == 0 {
			return nil
		}
		if previous = b.Entries[0]; previous.Index == 30 {
			return enough
		}
		return (<-enqueue(c, consensus.Metadata, term, previous.Index, content(previous.Index+1))).Err
	})
	if !errors.Is(err, enough) {
		t.Error(err)
	}
}
