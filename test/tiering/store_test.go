//go:build integration

package tiering

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/objectstore/objectstoretest"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/seaweed"
)

// store is an object store that a test can take away.
type store struct {
	objectstore.Store
	config       configs.Tiering
	kill, revive func()
}

func directory(t *testing.T) store {
	dir := t.TempDir()
	return store{
		Store: objectstore.Dir(dir), config: configs.Tiering{URL: "file://" + dir},
		kill:   func() { must.NoError(t, os.Rename(dir, dir+".away")) },
		revive: func() { must.NoError(t, os.Rename(dir+".away", dir)) },
	}
}

func seaweedFS(t *testing.T) store {
	program, err := seaweed.Find("../..")
	if err != nil {
		t.Skipf("SKIPPED, and so not tested: %v", err)
	}
	server, err := seaweed.New(program, t.TempDir())
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, server.Close()) })
	s := store{config: server.Tiering("some/prefix"), kill: func() { must.NoError(t, server.Kill()) }, revive: func() { must.NoError(t, server.Start(step(t))) }}
	s.revive()
	s.Store, err = node.OpenStore(s.config)
	must.NoError(t, err)
	return s
}

// chunks returns the sizes of the objects that hold records.
func (s store) chunks(t *testing.T) map[string]int64 {
	t.Helper()
	sizes := objectstoretest.Sizes(t, s, "")
	maps.DeleteFunc(sizes, func(name string, _ int64) bool { return !strings.HasSuffix(name, ".chunk") })
	return sizes
}

// wantKept fails unless the store still has the given chunks.
func (s store) wantKept(t *testing.T, chunks map[string]int64) {
	t.Helper()
	now := s.chunks(t)
	for name, size := range chunks {
		if now[name] != size {
			t.Fatalf("%s had %d bytes, and now has %d", name, size, now[name])
		}
	}
}

// The directory passes the same suite in package objectstore.
//
//test:long
func TestS3Store(t *testing.T) {
	s := seaweedFS(t)
	objectstoretest.Run(t, s, 1100) // more than a page
	t.Run("uploads", func(t *testing.T) { objectstoretest.Uploads(t, s) })
	for _, tt := range []struct{ bucket, key, secret, want string }{
		{seaweed.Bucket, "unknown", seaweed.Secret, "does not know the access key"},
		{seaweed.Bucket, seaweed.Key, "mistyped", "the secret key from"},
		{seaweed.Bucket, seaweed.ReadOnlyKey, seaweed.Secret, "grant s3:PutObject"},
		{"mistyped", seaweed.Key, seaweed.Secret, "has no bucket mistyped"},
	} {
		cfg := s.config
		cfg.URL, cfg.CredentialsFile = "s3://"+tt.bucket, filepath.Join(t.TempDir(), "credentials")
		must.NoError(t, seaweed.WriteCredentials(cfg.CredentialsFile, tt.key, tt.secret))
		wrong, err := node.OpenStore(cfg)
		must.NoError(t, err)
		if err := objectstore.Check(step(t), wrong); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
