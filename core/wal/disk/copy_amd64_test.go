//go:build !race

package disk

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestBothCopiesAtEveryAlignment(t *testing.T) {
	for _, prefetch := range []bool{false, true} {
		t.Run(fmt.Sprint("prefetch=", prefetch), func(t *testing.T) {
			checkEveryAlignment(t, func(dst, src []byte) { copyByLine(dst, src, prefetch) })
		})
	}
}

func TestPrefetchingCopyBeforeInaccessibleMemory(t *testing.T) {
	memory, err := unix.Mmap(-1, 0, 2*minCopyOut, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		t.Fatal(err)
	}
	dst, src := memory[:minCopyOut], bytes.Repeat([]byte{'r'}, minCopyOut)
	if err := unix.Mprotect(dst, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	if copyByLine(dst, src, true); !bytes.Equal(dst, src) {
		t.Error("the copy differs from its source")
	}
	if err := unix.Munmap(memory); err != nil {
		t.Error(err)
	}
}

func TestIsSkylakeServer(t *testing.T) {
	for signature, want := range map[uint32]bool{
		0x050654: true,
		0x050657: true,  // Cascade Lake
		0x0506e3: false, // Skylake for desktops
		0x0606a6: false, // Ice Lake
		0xa50f00: false, // Zen 3
	} {
		if got := isSkylakeServer(signature); got != want {
			t.Errorf("signature %#x: got %v, want %v", signature, got, want)
		}
	}
}

func TestProcessorModelAgreesWithTheKernel(t *testing.T) {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		t.Fatal(err)
	}
	if want := bytes.Contains(info, []byte("cpu family\t: 6\nmodel\t\t: 85\n")); slowStreaming != want {
		t.Errorf("signature %#x: slowStreaming is %v, want %v", cpuSignature(), slowStreaming, want)
	}
}
