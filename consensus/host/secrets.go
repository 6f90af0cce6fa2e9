package host

import (
	"encoding/json"
	"maps"

	"github.com/quorate/quorate/consensus/internal/child"
	"github.com/quorate/quorate/consensus/internal/secretoptions"
)

const (
	// Hidden is shown in place of a secret.
	Hidden = secretoptions.Hidden
	// SecretFileSuffix turns the name of a secret option into that of the option that names its file. The host reads the
	// file whenever it starts the plugin's process.
	SecretFileSuffix = secretoptions.FileSuffix
)

// ExcludeOthers extends this process's umask, so that other users have no access to the files that it creates, whichever
// mode a library asks for. External plugins always start with such a umask.
func ExcludeOthers() { child.ExcludeOthers() }

// MaskEnvironment returns a plugin's variables with Hidden in place of each value. No schema says which are secret.
func MaskEnvironment(env map[string]string) map[string]string {
	shown := maps.Clone(env)
	for name := range shown {
		shown[name] = Hidden
	}
	return shown
}

// RedactEnvironment removes a plugin's variables from text that it has printed without a [Host].
func RedactEnvironment(text string, env map[string]string) string {
	return NewRedactor(nil, env).Redact(text)
}

// Redactor removes secrets from the output of a plugin that runs without a [Host]. It is safe for concurrent use.
type Redactor struct {
	guard   secretoptions.Guard
	options json.RawMessage
}

// NewRedactor returns a Redactor for a plugin's options and variables. Until Learn is called, it hides each option that
// looks like a secret.
func NewRedactor(options json.RawMessage, env map[string]string) *Redactor {
	r := &Redactor{options: options}
	r.guard.Presume(options, env)
	return r
}

// Learn tells r which options are secret.
func (r *Redactor) Learn(s Secrets) { r.guard.Learn(s.schema, r.options) }

// Redact returns text with Hidden in place of each secret.
func (r *Redactor) Redact(text string) string { return r.guard.Redact(text) }

// Secrets knows which options of a plugin are secret.
type Secrets struct{ schema secretoptions.Schema }

// SecretsOf reads the ConfigSchema of a description, which marks a secret with "writeOnly": true or "format": "password".
func SecretsOf(schema json.RawMessage) Secrets { return Secrets{secretoptions.Parse(schema)} }

// Has reports whether an option is secret as a whole.
func (s Secrets) Has(option string) bool { return s.schema.Property(option).Secret() }

// Mask returns a copy of options with Hidden in place of each secret, and of each unknown option that may be one.
func (s Secrets) Mask(options map[string]any) map[string]any { return s.schema.Mask(options) }
