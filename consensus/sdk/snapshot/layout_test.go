package snapshot

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func (s *Store) mustDraft(t *testing.T, at Position) *Draft {
	t.Helper()
	d, err := s.Write(func(w io.Writer) error {
		head, err := encodeHead(consensus.SnapshotMeta{Index: at.Index, Term: at.Term})
		if err == nil {
			_, err = Seal(t.Context(), w, head, strings.NewReader("content"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func (s *Store) wantFiles(t *testing.T, want ...string) {
	t.Helper()
	if got := names(t, s.Path()); !slices.Equal(got, want) {
		t.Errorf("got files %v, want %v", got, want)
	}
}

func TestBackendChoosesTheCurrentSnapshot(t *testing.T) {
	current := Position{1, 5}
	s := NewStore(t.TempDir(), Layout{
		Naming:  Naming{Format: "%d-%d"},
		Current: func() Position { return current },
		Decode: func(f *os.File) (consensus.SnapshotMeta, *Reader, error) {
			if current.Index == 5 {
				current.Index = 6
				return consensus.SnapshotMeta{}, nil, errors.New("replaced while being opened")
			}
			return decode(f)
		},
	})
	if err := s.Recover(); !errors.Is(err, consensus.ErrStorageFailed) {
		t.Errorf("Recover without the current file: got %v, want ErrStorageFailed", err)
	}
	for _, at := range []Position{{1, 5}, {1, 6}, {1, 7}} {
		if err := s.mustDraft(t, at).Publish(at); err != nil {
			t.Fatal(err)
		}
	}
	if m, _ := s.mustRead(t); m.Index != 6 {
		t.Errorf("got snapshot %d, want 6", m.Index)
	}
	s.Prune()
	s.wantFiles(t, "1-6", "1-7")
	if err := s.Recover(); err != nil {
		t.Fatal(err)
	}
	s.wantFiles(t, "1-6")
	if err := s.Save(t.Context(), meta(8), strings.NewReader("")); !errors.Is(err, consensus.ErrUnsupported) {
		t.Errorf("Save with a custom layout: got %v, want ErrUnsupported", err)
	}
	draft, err := s.Create()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Install(draft, Position{Term: 1, Index: 8}); !errors.Is(err, consensus.ErrUnsupported) {
		t.Errorf("Install with a Current function: got %v, want ErrUnsupported", err)
	}
}

func TestInstallRejectsStaleSnapshots(t *testing.T) {
	s := NewStore(t.TempDir(), Layout{Naming: Naming{Format: "%d-%d"}, Decode: decode})
	for _, tt := range []struct {
		at   Position
		want error
	}{
		{Position{1, 5}, nil},
		{Position{1, 6}, nil},
		{Position{1, 6}, nil},
		{Position{2, 6}, consensus.ErrSnapshotStale},
		{Position{1, 5}, consensus.ErrSnapshotStale},
	} {
		if err := s.Install(s.mustDraft(t, tt.at), tt.at); !errors.Is(err, tt.want) {
			t.Errorf("Install(%+v): got %v, want %v", tt.at, err, tt.want)
		}
	}
	s.wantFiles(t, "1-6")
}

func TestVerifyDetectsTruncatedContent(t *testing.T) {
	s := NewStore(t.TempDir(), Layout{Naming: DefaultNaming(), Decode: decode, VerifyOnRecover: true})
	at := Position{1, 5}
	d := s.mustDraft(t, at)
	if err := os.Truncate(d.Path(), int64(fixedHead+40)); err != nil {
		t.Fatal(err)
	}
	if err := s.Verify(d, at); !errors.Is(err, consensus.ErrSnapshotInvalid) {
		t.Errorf("Verify: got %v, want ErrSnapshotInvalid", err)
	}
	if err := s.Install(d, at); err != nil {
		t.Fatal(err)
	}
	if err := s.Recover(); !errors.Is(err, consensus.ErrSnapshotInvalid) {
		t.Errorf("Recover: got %v, want ErrSnapshotInvalid", err)
	}
}
