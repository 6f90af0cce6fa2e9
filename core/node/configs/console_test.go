package configs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConsoleURL(t *testing.T) {
	for want, admin := range map[string]Admin{
		"http://127.0.0.1:9644/":  {Bind: "127.0.0.1:9644"},
		"http://[::1]:9644/":      {Bind: "[::1]:9644"},
		"https://localhost:9644/": {Bind: "0.0.0.0:9644", TLS: ListenerTLS{Cert: "a", Key: "b"}},
		"":                        {Bind: "127.0.0.1:9644", Console: Console{Mode: "off"}},
	} {
		if got := (&Config{Admin: admin}).ConsoleURL(); got != want {
			t.Errorf("%+v: got %q, want %q", admin, got, want)
		}
	}
}

func TestSchemaRegistryIsChecked(t *testing.T) {
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for settings, want := range map[string]string{
		"URL=https://registry.example USER=a PASSWORD_FILE=" + password: "",
		"URL=http://registry.example USER=a PASSWORD_FILE=" + password:  "would not be encrypted",
		"URL=https://a:secret@registry.example":                         "must not have a user or a password",
		"URL=https://registry.example CA=" + password:                   "schema_registry/ca",
		"URL=https://registry.example USER=a":                           "schema_registry/password_file",
		"USER=a":                                                        "schema_registry/url",
	} {
		var env []string
		for setting := range strings.FieldsSeq(settings) {
			env = append(env, "QUORATE_ADMIN__CONSOLE__SCHEMA_REGISTRY__"+setting)
		}
		_, err := Load(Source{Env: env})
		if got := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
}
