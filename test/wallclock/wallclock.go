// Package wallclock steps the wall clock of one Go process, which is the test itself or a process that it has started.
// The process's monotonic clock, the machine's clock and the executable stay as they are.
//
// Linux has no namespace for the wall clock, and Go does not read it through the C library. So the package changes the
// constant with which time.Now converts the kernel's seconds, in the memory of the process.
package wallclock

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

const (
	// epochs is that constant: the seconds from 1885, where a time.Time begins to count, to 1970.
	epochs = 2682288000
	// codeBytes covers the instruction that loads it.
	codeBytes = 160
)

// Clock is the wall clock of a process.
type Clock struct {
	memory   *os.File
	constant int64 // its address
}

// Of returns the clock of a process that the test has started. The executable must have its symbols. The clock is not
// reset when the test ends.
func Of(t *testing.T, pid int) *Clock {
	t.Helper()
	skipIfUnsupported(t)
	program, err := elf.Open(fmt.Sprintf("/proc/%d/exe", pid))
	must.NoError(t, err)
	defer func() { must.NoError(t, program.Close()) }()
	symbols, err := program.Symbols()
	must.NoError(t, err)
	at := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "time.Now" })
	if at < 0 {
		t.Fatalf("process %d has no function time.Now", pid)
	}
	return open(t, pid, int64(symbols[at].Value))
}

// Step moves the clock of this process until the test ends. The test must not be parallel, and may call it once.
func Step(t *testing.T, by time.Duration) {
	t.Helper()
	skipIfUnsupported(t)
	c := open(t, os.Getpid(), int64(reflect.ValueOf(time.Now).Pointer()))
	before := time.Now()
	must.NoError(t, c.Set(by))
	t.Cleanup(func() { must.NoError(t, c.Set(0)) })
	after := time.Now()
	if stepped := after.Round(0).Sub(before) - after.Sub(before); (stepped - by).Abs() > by.Abs()/2 {
		t.Fatalf("the clock has moved by %v, want %v", stepped, by)
	}
}

func skipIfUnsupported(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("SKIPPED, and so not tested: steps of the clock need Linux on amd64")
	}
}

// open finds the constant in the function at the address now.
func open(t *testing.T, pid int, now int64) *Clock {
	t.Helper()
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_RDWR, 0)
	if errors.Is(err, os.ErrPermission) {
		t.Skipf("SKIPPED, and so not tested: steps of the clock: %v", err)
	}
	must.NoError(t, err)
	t.Cleanup(func() { memory.Close() })
	code := make([]byte, codeBytes)
	_, err = memory.ReadAt(code, now)
	must.NoError(t, err)
	if n := bytes.Count(code, constantFor(0)); n != 1 {
		t.Fatalf("time.Now has its constant %d times; adapt package wallclock to this version of Go", n)
	}
	return &Clock{memory, now + int64(bytes.Index(code, constantFor(0)))}
}

// Set puts the clock ahead of the machine's by offset, in whole seconds.
func (c *Clock) Set(offset time.Duration) error {
	_, err := c.memory.WriteAt(constantFor(offset), c.constant)
	return err
}

func constantFor(offset time.Duration) []byte {
	return binary.LittleEndian.AppendUint32(nil, uint32(epochs+int64(offset/time.Second)))
}
