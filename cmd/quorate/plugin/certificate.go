package plugin

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/core/node/outputfile"
)

// certificateIn returns the file that `plugin verify --certificate path` writes: path itself,
// or, if that is a directory, the file in it that belongs to the executable.
func certificateIn(path, executable, backend string) string {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return filepath.Join(path, filepath.Base(conformance.CertificatePath(executable, backend)))
	}
	return path
}

func writeCertificate(cmd *cobra.Command, path string, c conformance.Certificate) error {
	content, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	file, _, err := cli.OutputFile(cmd, path, outputfile.Public)
	if err != nil {
		return err
	}
	file.IgnoreUmask = true // brokers read it, and may run as another user
	return file.Write(cmd.Context(), append(content, '\n'))
}
