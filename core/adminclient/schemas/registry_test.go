package schemas

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
	"github.com/quorate/quorate/test/must"
)

var stringSchema, hello = schemastest.Schema{Text: `"string"`}, []byte("\x0ahello")

func prefix(id int) []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(id)) }

func TestConfig(t *testing.T) {
	for want, cfg := range map[string]Config{
		"is not an address":            {URL: "registry:8081"},
		"is not an address such":       {URL: "file:///schemas"},
		"must not have a user":         {URL: "https://alice:secret@registry.example"},
		"would not be encrypted":       {URL: "http://registry.example", User: "alice", Password: "secret"},
		"does not begin with https://": {URL: "http://registry.example", TLS: &tls.Config{}},
	} {
		_, err := NewRegistry(cfg)
		has(t, fmt.Sprint(err), want)
		if strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%v shows the password", err)
		}
	}
}

func TestTLSAndLogin(t *testing.T) {
	mock := &schemastest.Registry{User: "alice", Password: "secret"}
	id, server := mock.Add("s", stringSchema), httptest.NewUnstartedServer(http.StripPrefix("/apis", mock))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AddCert(server.Certificate())
	for want, cfg := range map[string]Config{
		`| "hello" |`:                {User: "alice", Password: "secret", TLS: trust},
		"refuses access":             {User: "alice", Password: "guess", TLS: trust},
		"certificate is not trusted": {User: "alice", Password: "secret"},
	} {
		cfg.URL = server.URL + "/apis/"
		r, err := NewRegistry(cfg)
		must.NoError(t, err)
		has(t, read(t, r, id, hello), want)
	}
}

func TestFailingRegistry(t *testing.T) {
	other := new(schemastest.Registry)
	other.Add("s", stringSchema)
	elsewhere := httptest.NewServer(other)
	defer elsewhere.Close()
	for want, h := range map[string]http.HandlerFunc{
		"the registry does not have it": http.NotFound,
		"answers with status 500":       func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
		"answers with status 302": func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, elsewhere.URL+r.URL.Path, http.StatusFound)
		},
		"the answer is not a schema": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") },
		"cannot be reached":          func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"more than 1 MiB": func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 1<<16))
			}
		},
	} {
		got := read(t, registryAt(t, h), prefix(1), hello)
		has(t, got, "schema 1 |  | schema 1: ")
		has(t, got, want)
		if strings.Contains(got, "127.0.0.1") {
			t.Errorf("%s shows the address", got)
		}
	}

	mock := new(schemastest.Registry)
	r := registryAt(t, mock)
	has(t, read(t, r, mock.Add("url", schemastest.Schema{Type: "PROTOBUF", Text: `import "` + elsewhere.URL + `/a.proto";`}), []byte{0}), "has no reference of that name")
	has(t, read(t, r, mock.Add("ref", schemastest.Schema{Type: "JSON", Text: `{"$ref":"` + elsewhere.URL + `"}`}), []byte("{}")), "| {} |")
	for subject, want := range map[string]string{elsewhere.URL: "does not have it", "a/../../config": "subject is not valid", "": "subject is not valid"} {
		has(t, read(t, r, mock.Add("s", schemastest.Schema{Text: `"a"`, References: []schemastest.Reference{{Name: "a", Subject: subject, Version: 1}}}), hello), want)
	}
	if got := other.Requests(); len(got) > 0 {
		t.Errorf("another server was asked for %q", got)
	}
}

func TestReferencesEnd(t *testing.T) {
	mock := new(schemastest.Registry)
	r := registryAt(t, mock)
	importing := func(subject string) schemastest.Schema {
		return schemastest.Schema{Type: "PROTOBUF", Text: fmt.Sprintf("import %q;", subject), References: []schemastest.Reference{{Name: subject, Subject: subject, Version: 1}}}
	}
	has(t, read(t, r, mock.Add("self", importing("self")), []byte{0}), "cycle")
	for i := range maxReferences + 1 {
		mock.Add(fmt.Sprint(i), importing(fmt.Sprint(i+1)))
	}
	has(t, read(t, r, prefix(2), []byte{0}), "more than 100 references")
}

func TestSlowRegistry(t *testing.T) {
	mock, answer := new(schemastest.Registry), make(chan struct{})
	id := mock.Add("s", stringSchema)
	r := registryAt(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		<-answer
		mock.ServeHTTP(w, req)
	}))
	d := NewDecoder(r, Formats{Value: Auto}, time.Millisecond)
	for n := range 5 {
		has(t, shown(d.Value(t.Context(), slices.Concat(prefix(n+1), hello), nil)), "|  | the schema registry is slow")
	}
	close(answer)
	has(t, read(t, r, id, hello), `| "hello" |`)
	has(t, shown(d.Value(t.Context(), slices.Concat(id, hello), nil)), `| "hello" |`)
	if got := mock.Requests(); len(got) != 1 {
		t.Errorf("a reader that has run out of patience asked for %q", got)
	}
}

func TestKeysThatLookLikeIDs(t *testing.T) {
	mock := new(schemastest.Registry)
	id, r := mock.Add("s", stringSchema), registryAt(t, mock)
	d := NewDecoder(r, Formats{Key: Auto, Value: Auto}, 0)
	for n := range uint64(2 * maxMisses) {
		number := (1000 + n) << 24
		has(t, shown(d.Key(t.Context(), binary.BigEndian.AppendUint64(nil, number), nil)), fmt.Sprintf("int64 | %d |", number))
		d.key.lookups.since = time.Now() // however slow the machine is
	}
	has(t, shown(d.Value(t.Context(), slices.Concat(id, hello), nil)), `| "hello" |`)
	if got := len(mock.Requests()); got != maxMisses+1 {
		t.Errorf("got %d requests, want %d", got, maxMisses+1)
	}
}

func TestCache(t *testing.T) {
	mock := new(schemastest.Registry)
	r := registryAt(t, mock)
	has(t, read(t, r, prefix(1), hello), "does not have it")
	id := mock.Add("s", stringSchema)
	r.entries[ID{Number: 1}].ended = time.Now().Add(time.Hour)
	has(t, read(t, r, id, hello), "does not have it")
	r.entries[ID{Number: 1}].ended = time.Now().Add(-retryAfter)
	has(t, read(t, r, id, hello), `"hello"`)

	for n := range maxCached + 10 {
		read(t, r, prefix(10_000+n), hello)
	}
	r.mu.Lock()
	if len(r.entries) != maxCached || r.entries[ID{Number: 1}] == nil {
		t.Errorf("after many failures, the cache has %d entries, and for the schema %v", len(r.entries), r.entries[ID{Number: 1}])
	}
	r.mu.Unlock()
	for n := range 10 {
		has(t, read(t, r, mock.Add(fmt.Sprint(n), schemastest.Schema{Text: `"string"` + strings.Repeat(" ", maxSchemaBytes-100)}), hello), `"hello"`)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes > maxCachedBytes || r.entries[ID{Number: 2}] != nil || r.entries[ID{Number: 11}] == nil {
		t.Errorf("the cache has %d bytes in %d entries", r.bytes, len(r.entries))
	}
}
