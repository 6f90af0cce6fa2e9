package storeproxy

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOptions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(file, []byte("postgres://db/q\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	schema := json.RawMessage(`{"properties": {"url": {"writeOnly": true}, "password": {"writeOnly": true}, "db": {"writeOnly": true}}}`)
	for _, tt := range []struct{ options, want, targets string }{
		{`{"url":"postgres://me:1234@db:5433/q?sslmode=disable"}`, `{"url":"postgres://me:1234@127.0.0.1:1/q?sslmode=disable"}`, "db:5433"},
		{`{"url":"postgresql://[::1]"}`, `{"url":"postgresql://127.0.0.1:1"}`, "[::1]:5432"},
		{`{"url":"postgres://a:1,b:2/q"}`, `{"url":"postgres://127.0.0.1:1,127.0.0.1:2/q"}`, "a:1 b:2"},
		{`{"url":"port=5433 host=db user=me"}`, `{"url":" host=127.0.0.1 port=1 user=me"}`, "db:5433"},
		{`{"url":"host=db"}`, `{"url":"host=127.0.0.1 port=1"}`, "db:5432"},
		{fmt.Sprintf(`{"url_file":%q}`, file), `{"url":"postgres://127.0.0.1:1/q"}`, "db:5432"},
		{`{"etcd":["http://a:2379","b:2379"]}`, `{"etcd":["http://127.0.0.1:1","127.0.0.1:2"]}`, "a:2379 b:2379"},
		{`{"etcd":"http://a:1,http://b:2"}`, `{"etcd":"http://127.0.0.1:1,http://127.0.0.1:2"}`, "a:1 b:2"},
		{`{"url":"127.0.0.1:2379"}`, `{"url":"127.0.0.1:1"}`, "127.0.0.1:2379"},
		{`{"url":"a:2379,b:2379"}`, `{"url":"127.0.0.1:1,127.0.0.1:2"}`, "a:2379 b:2379"},
		{`{"db":"localhost:6379"}`, `{"db":"127.0.0.1:1"}`, "localhost:6379"},
		{`{"db":"admin:1234"}`, `{"db":"admin:1234"}`, ""},
		{`{"url":"sqlite:///var/lib/store.db"}`, `{"url":"sqlite:///var/lib/store.db"}`, ""},
		{`{"url":"postgres://me:1234@/q"}`, `{"url":"postgres://me:1234@/q"}`, ""},
		{`{"password":"abc:123","size":12345678901234567890}`, `{"password":"abc:123","size":12345678901234567890}`, ""},
		{`{"url":"postgres:///q?host=/run/postgresql"}`, `{"url":"postgres:///q?host=/run/postgresql"}`, ""},
	} {
		var targets []string
		got, err := Options(json.RawMessage(tt.options), schema, func(target string) string {
			targets = append(targets, target)
			return fmt.Sprint("127.0.0.1:", len(targets))
		})
		if err != nil || string(got) != tt.want || strings.Join(targets, " ") != tt.targets {
			t.Errorf("%s: got %s for %q (%v), want %s for %q", tt.options, got, targets, err, tt.want, tt.targets)
		}
		if found, err := HasAddress(json.RawMessage(tt.options), schema); err != nil || found != (tt.targets != "") {
			t.Errorf("%s: HasAddress returns %t, %v", tt.options, found, err)
		}
	}
}
