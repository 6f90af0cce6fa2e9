//go:build integration

package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/quorate/quorate/test/must"
)

// Commands read files as Notepad and PowerShell save them.
func TestTextEncodings(t *testing.T) {
	t.Parallel()
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, "<Error><Code>Echo</Code><Message>%s</Message></Error>", r.Header.Get("Authorization"))
	}))
	defer store.Close()
	result, err := os.ReadFile("../compare/testdata/without_records.json")
	must.NoError(t, err)
	file := filepath.Join(t.TempDir(), "file")
	for _, tt := range []struct{ command, text, want string }{
		{"backup list s3://safe --s3-region here --s3-endpoint " + store.URL + " --s3-credentials-file", "aws_access_key_id=mine\r\naws_secret_access_key=s\r\n", "Credential=mine/"},
		{"compare show", string(result), "etcd-raft"},
		{"config validate", "node:\r\n\tid: 1\r\n", ":2:1: is not YAML"},
		{"config validate", "\r\n", "is empty"},
	} {
		for _, e := range []encoding.Encoding{unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM)} {
			content, err := e.NewEncoder().Bytes([]byte(tt.text))
			must.NoError(t, err)
			must.NoError(t, os.WriteFile(file, content, 0o600))
			if out, err := exec.CommandContext(t.Context(), filepath.Join(bin, "quorate"), append(strings.Fields(tt.command), file)...).CombinedOutput(); !strings.Contains(string(out), tt.want) {
				t.Errorf("%s, in %s: got %v, want %q:\n%s", tt.command, e, err, tt.want, out)
			}
		}
	}
}
