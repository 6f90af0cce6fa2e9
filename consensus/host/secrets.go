package host

import (
	"encoding/json"

	"github.com/quorate/quorate/consensus/internal/secret"
)

const (
	// Hidden is shown in place of a secret.
	Hidden = secret.Hidden
	// SecretFileSuffix turns the name of a secret option into that of the option that names its file. The host reads the
	// file whenever it starts the plugin's process.
	SecretFileSuffix = secret.FileSuffix
)

// Secrets knows which options of a plugin are secret.
type Secrets struct{ schema secret.Schema }

// SecretsOf reads the ConfigSchema of a description, which marks a secret with "writeOnly": true or "format": "password".
func SecretsOf(schema json.RawMessage) Secrets { return Secrets{secret.Parse(schema)} }

// Has reports whether an option is secret as a whole.
func (s Secrets) Has(option string) bool { return s.schema.Property(option).Secret() }

// Mask returns a copy of options with Hidden in place of each secret, and of each unknown option that may be one.
func (s Secrets) Mask(options map[string]any) map[string]any { return s.schema.Mask(options) }
