package s3

import (
	"os"
	"path/filepath"
	"testing"
)

func TestKeyFileSavedOnWindows(t *testing.T) {
	name := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(name, []byte("\ufeffaws_access_key_id=\u00a0id # rotated in May\r\naws_secret_access_key=secret\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if v, err := keyFile(name).Retrieve(); err != nil || v.AccessKeyID != "id" || v.SecretAccessKey != "secret" {
		t.Errorf("got %+v, %v", v, err)
	}
}
