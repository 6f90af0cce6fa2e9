package plugin

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/consensustest/kit"
)

// certificateIn returns the file that `plugin verify --certificate path` writes: path itself,
// or, if that is a directory, the file in it that belongs to the executable.
func certificateIn(path, executable, backend string) string {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return filepath.Join(path, filepath.Base(kit.CertificatePath(executable, backend)))
	}
	return path
}

// certificateOf returns the certificate next to the executable of a backend. It returns level 0 if
// there is none, with a reason if the certificate is for a different backend or build.
func certificateOf(executable, backend, sha256 string) (c kit.Certificate, problem string) {
	c, err := kit.ReadCertificate(kit.CertificatePath(executable, backend), backend, sha256)
	if err != nil && !errors.Is(err, kit.ErrNoCertificate) {
		problem = err.Error()
	}
	return c, problem
}
