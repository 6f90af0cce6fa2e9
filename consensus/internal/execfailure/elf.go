package execfailure

import (
	"cmp"
	"debug/elf"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
)

const (
	elfMagic     = elf.ELFMAG
	maxPathBytes = 4096
)

func isTruncated(path string) bool {
	f, err := elf.Open(path)
	if err != nil {
		return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	}
	defer func() { _ = f.Close() }() // read-only
	info, err := os.Stat(path)
	return err == nil && slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Filesz > 0 && p.Off+p.Filesz > uint64(info.Size()) })
}

// isLibrary reports whether a file cannot run because it has no loader, although it needs one or has no entry point.
func isLibrary(path string) bool {
	f, err := elf.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // read-only
	if f.Type != elf.ET_DYN || slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return false
	}
	needed, err := f.ImportedLibraries()
	return f.Entry == 0 || err == nil && len(needed) > 0
}

func refusedELF(path string) *Fault {
	f, err := elf.Open(path)
	if err != nil {
		return fault(installAgain, "is damaged (%v)", err)
	}
	defer func() { _ = f.Close() }() // read-only
	if built := "linux/" + architecture(f.Machine); built != platform {
		return fault(rightBuild, "is built for %s, but this machine is %s", built, platform)
	}
	if f.Type != elf.ET_EXEC && f.Type != elf.ET_DYN {
		return fault("install the linked executable", "is an object file or a core dump")
	}
	i := slices.IndexFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP })
	if i < 0 {
		return nil
	}
	name, err := io.ReadAll(io.LimitReader(f.Progs[i].Open(), maxPathBytes))
	if err != nil {
		return fault(installAgain, "is damaged (%v)", err)
	}
	loader, _, _ := strings.Cut(string(name), "\x00")
	if _, err := os.Stat(loader); errors.Is(err, os.ErrNotExist) {
		return fault("install a static build (in Go, CGO_ENABLED=0), or one for this system's C library",
			"needs the loader %s, which does not exist, so it is linked against another C library", loader)
	}
	return nil
}

// architecture returns Go's name for a processor.
func architecture(m elf.Machine) string {
	names := map[elf.Machine]string{
		elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64", elf.EM_RISCV: "riscv64", elf.EM_PPC64: "ppc64le", elf.EM_S390: "s390x",
	}
	return cmp.Or(names[m], strings.ToLower(strings.TrimPrefix(m.String(), "EM_")))
}
