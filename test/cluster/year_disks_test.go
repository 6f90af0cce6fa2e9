//go:build integration && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/volume"
)

// Only one disk is bad at a time, which is what guarantees.md covers.

// replaceDisk follows membership.md.
func (y *year) replaceDisk(ctx context.Context) {
	n := y.victim(ctx)
	y.crash(ctx, n)
	loseDisk(y.t, n)
	y.must(n.Rejoin(n.Others()...))
	y.must(lab.StartNodes(ctx, n))
	y.awaitVoters(ctx)
}

// rollDiskBack starts a node on a snapshot of its volume, which lacks records that it has acknowledged since.
func (y *year) rollDiskBack(ctx context.Context) {
	n := y.victim(ctx)
	saved := n.DataDir() + ".saved"
	y.crash(ctx, n) // a copy of files that are in use would be no snapshot
	runProgram(y.t, "cp", "-a", n.DataDir(), saved)
	y.must(lab.StartNodes(ctx, n))
	y.awaitClean(ctx)
	y.awaitProgress(ctx)
	y.crash(ctx, n)
	y.must(errors.Join(os.RemoveAll(n.DataDir()), os.Rename(saved, n.DataDir())))
	y.rejoin(ctx, n)
}

// loseConsensusLogs starts a node without the logs of its backends, but with its partitions.
func (y *year) loseConsensusLogs(ctx context.Context) {
	n := y.victim(ctx)
	y.crash(ctx, n)
	y.must(os.RemoveAll(filepath.Join(n.DataDir(), "consensus")))
	y.rejoin(ctx, n)
}

func (y *year) rejoin(ctx context.Context, n *lab.Node) {
	y.must(lab.StartNodes(ctx, n))
	y.awaitVoters(ctx)
	y.removeOldLogs(ctx)
}

// fillDisk moves a node to a small volume, which another program fills for a while.
func (y *year) fillDisk(ctx context.Context) {
	const room, left = 256, 24 // in MiB; the floor lies between them
	n, small := y.victim(ctx), y.t.TempDir()
	data, ballast := filepath.Join(small, "data"), filepath.Join(small, "ballast")
	y.stop(ctx, n)
	volume.Mount(y.t, small, int(changingSize(y.t, n.DataDir())>>20)+room)
	runProgram(y.t, "mv", n.DataDir(), data)
	y.must(os.Symlink(data, n.DataDir()))
	y.must(lab.StartNodes(ctx, n))
	y.awaitClean(ctx)

	var space syscall.Statfs_t
	y.must(syscall.Statfs(small, &space))
	runProgram(y.t, "fallocate", "-l", fmt.Sprint(int64(space.Bavail)*space.Bsize-left<<20), ballast)
	y.awaitOutput(ctx, y.c, "cluster health", fmt.Sprintf("the disk of node %d is full", n.ID))
	y.awaitProgress(ctx)
	y.must(os.Remove(ballast))
	y.awaitClean(ctx)

	y.stop(ctx, n)
	y.must(os.Remove(n.DataDir()))
	runProgram(y.t, "mv", data, n.DataDir())
	y.must(lab.StartNodes(ctx, n))
}

// rot flips a bit in up to five segments of a running node, and scrubs as damage.md describes.
func (y *year) rot(ctx context.Context) {
	segments, err := filepath.Glob(filepath.Join(y.victim(ctx).DataDir(), "*-[0-9]", "*.log"))
	y.must(err)
	flipped := 0
	for _, i := range y.random.Perm(len(segments)) {
		if flipped < 5 && y.flipBit(segments[i]) {
			flipped++
		}
	}
	if flipped == 0 {
		y.t.Fatal("the node has no records to damage")
	}
	y.quorate(ctx, "cluster scrub")
}

// flipBit damages the last byte of a random batch. It reports false if the segment is empty or has just been deleted.
func (y *year) flipBit(segment string) bool {
	f, err := os.OpenFile(segment, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	y.must(err)
	defer f.Close()
	content, err := io.ReadAll(f)
	y.must(err)
	var places []int
	for rest := content; len(rest) > 0 && err == nil; {
		if _, rest, err = record.Next(rest); err == nil {
			places = append(places, len(content)-len(rest)-1)
		}
	}
	if len(places) == 0 {
		return false
	}
	at := oneOf(y.random, places...)
	y.note("flip byte %d of %s", at, strings.TrimPrefix(segment, y.c.Dir))
	_, err = f.WriteAt([]byte{content[at] ^ 1}, int64(at))
	y.must(err)
	return true
}

func hangDisk(n *lab.Node) fault {
	return fault{name: fmt.Sprint("hang the disk of node ", n.ID), do: func(context.Context) (func(context.Context) error, error) {
		return func(context.Context) error { n.MendDisk(); return nil }, n.HangDisk()
	}}
}
