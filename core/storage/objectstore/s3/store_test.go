package s3

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

// The suite of all stores runs against a real service in test/tiering. These tests cover what that cannot be made to do.

var staticKeys = map[string]string{"AWS_ACCESS_KEY_ID": "from-env", "AWS_SECRET_ACCESS_KEY": "secret"}

// serve starts a service on loopback, and returns a configuration that sees only env.
func serve(t *testing.T, env map[string]string, handler http.HandlerFunc) Config {
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	cfg := Config{Bucket: "records", Endpoint: server.URL, Region: "here", Authorities: x509.NewCertPool(), Getenv: func(name string) string { return env[name] }}
	cfg.Authorities.AddCert(server.Certificate())
	return cfg
}

func open(t *testing.T, cfg Config) *Store {
	t.Helper()
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got %v, want %q", err, part)
	}
}

// echoKey exchanges a web identity for a key of the same name, and refuses all else with the request's signature.
func echoKey(w http.ResponseWriter, r *http.Request) {
	if token := r.PostFormValue("WebIdentityToken"); token != "" {
		fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
<AccessKeyId>%s-%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>2000-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, r.PostFormValue("RoleArn"), token)
		return
	}
	w.WriteHeader(http.StatusBadRequest)
	fmt.Fprintf(w, "<Error><Code>Echo</Code><Message>%s</Message></Error>", r.Header.Get("Authorization"))
}

func TestCredentials(t *testing.T) {
	ctx, file := t.Context(), filepath.Join(t.TempDir(), "file")
	write := func(content string) {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg := serve(t, staticKeys, echoKey)
	wantError(t, open(t, cfg).Delete(ctx, "a"), "Credential=from-env/")

	write("[default]\r\naws_access_key_id = first\r\naws_secret_access_key = s\r\n[other]\r\naws_access_key_id = other\r\n")
	cfg.CredentialsFile = file
	s := open(t, cfg)
	wantError(t, s.Delete(ctx, "a"), "Credential=first/")
	write("AWS_ACCESS_KEY_ID=rotated\nAWS_SECRET_ACCESS_KEY=s")
	wantError(t, s.Delete(ctx, "a"), "Credential=rotated/")
	write(inUTF16("[default]\r\naws_access_key_id=wide\r\naws_secret_access_key=s\r\n"))
	wantError(t, s.Delete(ctx, "a"), "Credential=wide/")
	write("")
	wantError(t, s.Delete(ctx, "a"), "needs the lines")

	s = open(t, serve(t, map[string]string{"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": "role"}, echoKey))
	for _, token := range []string{"token", "renewed"} {
		write(token + "\n")
		wantError(t, s.Delete(ctx, "a"), "Credential=role-"+token+"/")
	}
	write(inUTF16("wide\r\n"))
	wantError(t, s.Delete(ctx, "a"), "Credential=role-wide/")
}

// inUTF16 encodes ASCII as PowerShell does.
func inUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

// Without a store, nothing can go looking for credentials.
func TestNoStoreWithoutCredentials(t *testing.T) {
	_, err := New(serve(t, nil, echoKey))
	wantError(t, err, "no credentials")
	_, err = New(serve(t, map[string]string{"AWS_ACCESS_KEY_ID": "half"}, echoKey))
	wantError(t, err, "set both")
}

func TestUnknownAuthority(t *testing.T) {
	cfg := serve(t, staticKeys, echoKey)
	cfg.Authorities = x509.NewCertPool()
	wantError(t, open(t, cfg).Delete(t.Context(), "a"), "tiering/ca")
}

func TestFaultyResponses(t *testing.T) {
	s := open(t, serve(t, staticKeys, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", "10")
		io.WriteString(w, "01234")
	}))
	wantError(t, s.ReadAt(t.Context(), "a", make([]byte, 2), 2), "ignores ranges")
	wantError(t, s.ReadAt(t.Context(), "a", make([]byte, 10), 0), "ended after 5 of 10 bytes")
}

func TestFailedUploadIsAborted(t *testing.T) {
	var checked, aborted atomic.Bool
	s := open(t, serve(t, staticKeys, func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); r.Method {
		case http.MethodPost:
			io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>7</UploadId></InitiateMultipartUploadResult>")
		case http.MethodPut:
			checked.Store(r.Header.Get("Content-Md5") == (&parts{data: body}).checksum())
		case http.MethodDelete:
			aborted.Store(r.FormValue("uploadId") == "7")
			w.WriteHeader(http.StatusNoContent)
		}
	}))
	body := io.MultiReader(bytes.NewReader(make([]byte, partBytes)), iotest.ErrReader(errors.New("bad disk")))
	wantError(t, s.Put(t.Context(), "a", body), "bad disk")
	if !checked.Load() || !aborted.Load() {
		t.Errorf("the part had its checksum: %v; the upload was aborted: %v", checked.Load(), aborted.Load())
	}
}
