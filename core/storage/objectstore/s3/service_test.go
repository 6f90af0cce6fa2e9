package s3

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/test/must"
)

func answering(t *testing.T, status int, body string) *Store {
	return open(t, serve(t, staticKeys, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
}

func TestOnlyTheServiceReportsAMissingObject(t *testing.T) {
	for body, missing := range map[string]bool{"<Error><Code>NoSuchKey</Code></Error>": true, "": false, "404 page not found": false, "<html></html>": false} {
		s := answering(t, http.StatusNotFound, body)
		read, deleted := s.ReadAt(t.Context(), "a", make([]byte, 1), 0), s.Delete(t.Context(), "a")
		if errors.Is(read, objectstore.ErrNotFound) != missing || (deleted == nil) != missing {
			t.Errorf("%q: got %v and %v", body, read, deleted)
		}
	}
}

func TestDenialByKMS(t *testing.T) {
	s := answering(t, http.StatusForbidden, "<Error><Code>AccessDenied</Code><Message>no kms:GenerateDataKey on key 7</Message></Error>")
	wantError(t, s.Put(t.Context(), "a", strings.NewReader("a")), "on key 7); grant kms:GenerateDataKey and kms:Decrypt")
}

func TestBodyLimitOfAProxy(t *testing.T) {
	s := open(t, serve(t, staticKeys, func(w http.ResponseWriter, r *http.Request) {
		if n, _ := io.Copy(io.Discard, r.Body); n > 1<<20 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>7</UploadId></InitiateMultipartUploadResult>")
	}))
	wantError(t, objectstore.CheckLarge(t.Context(), s), "requests of 8 MiB")
}

// addressRecorder answers every request itself, without a network.
type addressRecorder struct{ last string }

func (a *addressRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	a.last = r.URL.Host + r.URL.Path
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func TestAddresses(t *testing.T) {
	for want, cfg := range map[string]Config{
		"records.s3.eu-west-1.amazonaws.com/a":           {Endpoint: "https://s3.eu-west-1.amazonaws.com"},
		"records.s3.dualstack.eu-west-1.amazonaws.com/a": {Endpoint: "https://s3.dualstack.eu-west-1.amazonaws.com"},
		"store.invalid/records/a":                        {Endpoint: "https://store.invalid"},
		"records.store.invalid/a":                        {Endpoint: "https://store.invalid", VirtualHosted: true},
	} {
		cfg.Bucket, cfg.Region, cfg.Getenv = "records", "eu-west-1", func(name string) string { return staticKeys[name] }
		endpoint, _ := url.Parse(cfg.Endpoint)
		var got addressRecorder
		s, err := newAt(endpoint, &got, cfg)
		must.NoError(t, err)
		if err := s.Delete(t.Context(), "a"); err != nil || got.last != want {
			t.Errorf("got %s, %v; want %s", got.last, err, want)
		}
	}
}

func TestLifecycleRules(t *testing.T) {
	const expires = "<Expiration><Days>30</Days></Expiration>"
	for rule, want := range map[string]bool{
		expires: true,
		expires + "<Filter><Prefix>logs/</Prefix></Filter>":                                             false,
		expires + "<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>":                            false,
		"<Transition><Days>30</Days><StorageClass>GLACIER</StorageClass></Transition>":                  true,
		"<Transition><Days>30</Days><StorageClass>STANDARD_IA</StorageClass></Transition>":              false,
		"<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>": false,
	} {
		h, _ := answering(t, http.StatusOK, "<LifecycleConfiguration><Rule><Status>Enabled</Status>"+rule+"</Rule></LifecycleConfiguration>").Hazard(t.Context())
		if h.Threatens(-1) != want || h.Threatens(time.Hour.Milliseconds()) {
			t.Errorf("%s: got %+v", rule, h)
		}
	}
}

// tokenServiceOnce hands out keys for an hour, and then fails without a body. It uses no network.
type tokenServiceOnce struct{ used bool }

func (s *tokenServiceOnce) RoundTrip(*http.Request) (*http.Response, error) {
	if s.used {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	s.used = true
	body := `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
<AccessKeyId>k</AccessKeyId><Expiration>` + time.Now().Add(time.Hour).Format(time.RFC3339) + `</Expiration>
</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestKeysOutlastTheirService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env := map[string]string{"AWS_WEB_IDENTITY_TOKEN_FILE": os.DevNull}
		keys, _, err := chooseCredentials(&url.URL{Scheme: "https", Host: "store.invalid"}, Config{Getenv: func(name string) string { return env[name] }})
		must.NoError(t, err)
		cc := &credentials.CredContext{Client: &http.Client{Transport: &tokenServiceOnce{}}}
		for range 60 {
			_, err = keys.GetWithContext(cc)
			must.NoError(t, err)
			time.Sleep(time.Minute)
		}
		_, err = keys.GetWithContext(cc)
		wantError(t, err, "token service (STS)")
	})
}

func TestRulesForOtherFolders(t *testing.T) {
	for prefix, want := range map[string]bool{"": true, "chu": true, "chunks/0a": true, "locks/": false, "0a": false} {
		s := answering(t, http.StatusOK, "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>"+prefix+"</Prefix></Filter>"+
			"<Transition><Days>30</Days><StorageClass>DEEP_ARCHIVE</StorageClass></Transition></Rule></LifecycleConfiguration>")
		if h, _ := objectstore.HazardIn(t.Context(), s, "chunks/", "points/"); h.Threatens(-1) != want {
			t.Errorf("%q: got %+v", prefix, h)
		}
	}
}

func TestArchivedObjects(t *testing.T) {
	for class, want := range map[string]bool{"GLACIER": true, "DEEP_ARCHIVE": true, "GLACIER_IR": false, "STANDARD": false} {
		s, listed := answering(t, http.StatusOK, "<ListBucketResult><Contents><Key>a</Key><StorageClass>"+class+"</StorageClass></Contents></ListBucketResult>"), 0
		for o, err := range s.List(t.Context(), "") {
			if listed++; err != nil || o.Archived != want {
				t.Errorf("%s: got %+v, %v", class, o, err)
			}
		}
		if listed != 1 {
			t.Errorf("%s: listed %d objects", class, listed)
		}
	}
	s := answering(t, http.StatusForbidden, "<Error><Code>InvalidObjectState</Code></Error>")
	if err := s.ReadAt(t.Context(), "a", make([]byte, 1), 0); !errors.Is(err, objectstore.ErrArchived) {
		t.Errorf("got %v", err)
	}
}
