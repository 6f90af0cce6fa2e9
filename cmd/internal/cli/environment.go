package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/faults"
)

// DefaultBootstrap is where `quorate serve --dev` listens.
const DefaultBootstrap = "127.0.0.1:9092"

// The environment variables for the tools' connection flags.
const (
	BootstrapVariable     = "QUORATE_BOOTSTRAP"
	AdminVariable         = "QUORATE_ADMIN"
	TLSVariable           = "QUORATE_TLS"
	TLSCAVariable         = "QUORATE_TLS_CA"
	TLSCertVariable       = "QUORATE_TLS_CERT"
	TLSKeyVariable        = "QUORATE_TLS_KEY"
	TLSServerNameVariable = "QUORATE_TLS_SERVER_NAME"
)

// SettingsEnvironment returns the environment without the variables that are not node settings, so that a shell that
// sets them can still start a node.
func SettingsEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains([]string{
			BootstrapVariable, AdminVariable, TLSVariable, TLSCAVariable, TLSCertVariable, TLSKeyVariable, TLSServerNameVariable,
			faults.DirKey, // read by the plugin
		}, name)
	})
}
