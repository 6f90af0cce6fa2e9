package recoverysnapshot

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

func own(t *testing.T, dir, cluster, incarnation string) {
	t.Helper()
	content := "cluster.id=" + cluster + "\nnode.id=2\nquorate.backend=mine\nquorate.incarnation=" + incarnation + "\n"
	must.NoError(t, os.WriteFile(filepath.Join(dir, "meta.properties"), []byte(content), 0o600))
}

func newDataDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	own(t, dir, "prod", "first")
	return dir
}

func imageAt(t *testing.T, index uint64) *metadata.Image {
	t.Helper()
	d := metadata.NewDelta(metadata.Empty())
	must.NoError(t, d.Replay(metadata.ClusterRecord{ID: "prod"}))
	return d.Image(index, 1, consensus.Gate{})
}

// wantIndex expects a copy of that entry once the keeper has come to rest.
func wantIndex(t *testing.T, dir string, want uint64) {
	t.Helper()
	synctest.Wait()
	found, err := Read(dir)
	must.NoError(t, err)
	if found.Image.Index != want {
		t.Fatalf("the copy has entry %d, want %d", found.Image.Index, want)
	}
}

// run starts a keeper, and returns the function that stops it.
func run(t *testing.T, k *Keeper) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { k.Run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

var quiet = slog.New(slog.DiscardHandler)

func TestKeeperWritesAtOnceThenOnceASecondAndAtTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := newDataDir(t)
		k := NewKeeper(dir, quiet)
		stop := run(t, k)
		k.Offer(imageAt(t, 1))
		wantIndex(t, dir, 1)
		k.Offer(imageAt(t, 2))
		k.Offer(imageAt(t, 3))
		wantIndex(t, dir, 1)
		time.Sleep(minPause)
		wantIndex(t, dir, 3)
		k.Offer(imageAt(t, 4))
		stop()
		wantIndex(t, dir, 4)

		info, err := os.Stat(datadir.MetadataCopyOf(dir))
		must.NoError(t, err)
		if info.Mode().Perm() != 0o600 {
			t.Errorf("the copy has the users' keys, and the mode %v", info.Mode())
		}
	})
}

func TestKeeperRestsAfterASlowEncoding(t *testing.T) {
	for encoding, rest := range map[time.Duration]time.Duration{100 * time.Millisecond: 5 * time.Second, time.Second: maxPause} {
		synctest.Test(t, func(t *testing.T) {
			dir := newDataDir(t)
			k := NewKeeper(dir, quiet)
			k.encode = func(owner datadir.Identity, img *metadata.Image) ([]byte, error) {
				time.Sleep(encoding)
				return Encode(owner, img)
			}
			defer run(t, k)()
			k.Offer(imageAt(t, 1))
			synctest.Wait()
			k.Offer(imageAt(t, 2))
			time.Sleep(encoding + rest)
			wantIndex(t, dir, 1)
			time.Sleep(encoding)
			wantIndex(t, dir, 2)
		})
	}
}

func TestKeeperWarnsOnceAndRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := newDataDir(t)
		must.NoError(t, Replace(dir, imageAt(t, 1)))
		var logged bytes.Buffer
		k := NewKeeper(dir, slog.New(slog.NewTextHandler(&logged, nil)))
		mended := time.Now().Add(time.Minute)
		k.write = func(dir string, content []byte) error {
			if time.Now().Before(mended) {
				return syscall.ENOSPC
			}
			return write(dir, content)
		}
		stop := run(t, k)
		k.Offer(imageAt(t, 2))
		time.Sleep(time.Minute / 2)
		wantIndex(t, dir, 1)
		time.Sleep(time.Minute)
		wantIndex(t, dir, 2)
		stop()
		if text := logged.String(); strings.Count(text, "WARN") != 1 || strings.Count(text, "up to date again") != 1 {
			t.Errorf("the keeper has logged:\n%s", text)
		}
	})
}

func TestNothingWaitsForADiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, released := NewKeeper(newDataDir(t), quiet), make(chan struct{})
		defer close(released)
		k.write = func(string, []byte) error {
			<-released
			return syscall.EIO
		}
		stop, began := run(t, k), time.Now()
		k.Offer(imageAt(t, 1))
		synctest.Wait()
		k.Offer(imageAt(t, 2))
		stop()
		if waited := time.Since(began); waited != stopPatience {
			t.Errorf("the node has waited for %v, want %v", waited, stopPatience)
		}
	})
}

func TestCopyGoesBackOnlyInAnotherIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := newDataDir(t)
		must.NoError(t, Replace(dir, imageAt(t, 50)))
		offerOnce := func(index uint64) {
			k := NewKeeper(dir, quiet)
			k.Offer(imageAt(t, index))
			run(t, k)()
		}
		offerOnce(49)
		wantIndex(t, dir, 50)
		own(t, dir, "prod", "second")
		offerOnce(3)
		wantIndex(t, dir, 3)
	})
}

func TestFollows(t *testing.T) {
	kept := position{lineage: 7, brokerEpoch: 10, index: 100}
	for name, tt := range map[string]struct {
		image position
		want  bool
	}{
		"the same":                          {kept, false},
		"a later entry":                     {position{7, 10, 101}, true},
		"a store that has gone back":        {position{7, 9, 90}, false},
		"and has seen registrations since":  {position{7, 12, 95}, false},
		"and has served beyond the copy":    {position{7, 9, 101}, true},
		"an import":                         {position{8, 1e15, 5}, true},
		"an import without a checksum yet":  {position{0, 1e15, 5}, true},
		"the log that an import has ousted": {position{6, 3, 500}, false},
	} {
		if got := tt.image.follows(kept); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestReadRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		spoil func(t *testing.T, dir string)
		want  func(error) bool
	}{
		"no copy": {
			func(t *testing.T, dir string) { must.NoError(t, os.Remove(datadir.MetadataCopyOf(dir))) },
			func(err error) bool { return errors.Is(err, fs.ErrNotExist) },
		},
		"another incarnation": {
			func(t *testing.T, dir string) { own(t, dir, "prod", "second") },
			func(err error) bool { return errors.Is(err, ErrOtherIncarnation) },
		},
		"another cluster": {
			func(t *testing.T, dir string) { own(t, dir, "staging", "first") },
			func(err error) bool { return strings.Contains(err.Error(), `belongs to cluster "prod"`) },
		},
		"a flipped bit": {
			func(t *testing.T, dir string) {
				content, err := os.ReadFile(datadir.MetadataCopyOf(dir))
				must.NoError(t, err)
				content = slices.Clone(content)
				content[len(content)-40] ^= 1
				must.NoError(t, os.WriteFile(datadir.MetadataCopyOf(dir), content, 0o600))
			},
			func(err error) bool { return strings.Contains(err.Error(), "damaged") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newDataDir(t)
			must.NoError(t, Replace(dir, imageAt(t, 1)))
			tt.spoil(t, dir)
			if _, err := Read(dir); err == nil || !tt.want(err) {
				t.Errorf("got %v", err)
			}
		})
	}
}
