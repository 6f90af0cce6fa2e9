// Package schemastest is a schema registry for tests. It stores what serializers register, and checks nothing.
package schemastest

import (
	"encoding/binary"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"github.com/google/uuid"
)

// Schema is what a client registers.
type Schema struct {
	Type       string      `json:"schemaType,omitempty"` // empty for Avro
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
}

// Reference names another schema.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// version is a schema under a subject.
type version struct {
	Schema
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	GUID    string `json:"guid"`
}

// Registry is an http.Handler. The zero value is empty, and needs no login.
type Registry struct {
	User, Password string

	mu       sync.Mutex
	versions []version
	requests []string
}

// Add registers a schema, and returns what a serializer puts before its records, except for Protobuf's indexes.
func (r *Registry) Add(subject string, s Schema) (prefix []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clip(binary.BigEndian.AppendUint32([]byte{0}, uint32(r.add(subject, s).ID)))
}

// GUID returns the GUID of the schema with an id.
func GUID(id int) uuid.UUID { return uuid.NewSHA1(uuid.NameSpaceOID, []byte(strconv.Itoa(id))) }

func (r *Registry) add(subject string, s Schema) version {
	next := version{Schema: s, Subject: subject, Version: 1, ID: len(r.versions) + 1}
	for _, v := range r.versions {
		if v.Subject == subject && reflect.DeepEqual(v.Schema, s) {
			return v
		} else if v.Subject == subject {
			next.Version++
		}
	}
	next.GUID = GUID(next.ID).String()
	r.versions = append(r.versions, next)
	return next
}

// Requests returns the paths that were asked for.
func (r *Registry) Requests() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.requests)
}

// ServeHTTP implements http.Handler.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var posted Schema
	status, answer := http.StatusNotFound, any(map[string]any{"error_code": 40403, "message": "not found"})
	find := func(matches func(version, *http.Request) bool) http.HandlerFunc {
		return func(_ http.ResponseWriter, req *http.Request) {
			if at := slices.IndexFunc(r.versions, func(v version) bool { return matches(v, req) }); at >= 0 {
				status, answer = http.StatusOK, r.versions[at]
			}
		}
	}
	register := func(_ http.ResponseWriter, req *http.Request) {
		status, answer = http.StatusOK, r.add(req.PathValue("subject"), posted)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /subjects/{subject}/versions", register)
	mux.HandleFunc("POST /subjects/{subject}", register)
	mux.Handle("GET /schemas/ids/{id}", find(func(v version, req *http.Request) bool { return strconv.Itoa(v.ID) == req.PathValue("id") }))
	mux.Handle("GET /schemas/guids/{guid}", find(func(v version, req *http.Request) bool { return v.GUID == req.PathValue("guid") }))
	mux.Handle("GET /subjects/{subject}/versions/{version}", find(func(v version, req *http.Request) bool {
		return v.Subject == req.PathValue("subject") && strconv.Itoa(v.Version) == req.PathValue("version")
	}))
	switch user, password, _ := req.BasicAuth(); {
	case user != r.User || password != r.Password:
		status = http.StatusUnauthorized
	case req.Method == http.MethodPost && json.NewDecoder(req.Body).Decode(&posted) != nil:
		status = http.StatusUnprocessableEntity
	default:
		r.mu.Lock()
		r.requests = append(r.requests, req.URL.EscapedPath())
		mux.ServeHTTP(w, req)
		r.mu.Unlock()
	}
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer) // fails only if the client has gone
}
