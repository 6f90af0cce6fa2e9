package restoreplan

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

const (
	helloPath   = "/restore/v1/hello"
	messagePath = "/restore/v1/message"

	maxHelloBytes   = 1 << 20
	maxMessageBytes = 256 << 20 // a survey holds the metadata and a line per partition

	// connectTimeout bounds a connection attempt, and the wait for a request's header.
	connectTimeout = 5 * time.Second
	// closeTimeout bounds the wait for responses that are under way.
	closeTimeout = 2 * time.Second
)

// transport carries a meeting's messages as JSON over HTTP. It uses the address and the TLS of the
// cluster listener, which a stopped node does not need and every other node can reach.
type transport struct {
	server *http.Server // nil for a single node
	served chan struct{}
	client *http.Client
	scheme string
}

func newTransport(cfg MeetingConfig, m *Meeting) (*transport, error) {
	t := &transport{scheme: "http", client: &http.Client{
		Transport: &http.Transport{
			DialContext: dnsfallback.Limited(connectTimeout), DisableKeepAlives: true,
			TLSClientConfig: cfg.ClientTLS, TLSHandshakeTimeout: connectTimeout,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if cfg.Bind == "" {
		return t, nil
	}
	listener, err := net.Listen("tcp", cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("cluster/bind %s cannot be bound: %w; the nodes need that address to restore together", cfg.Bind, cause(err))
	}
	if cfg.ServerTLS != nil {
		listener, t.scheme = tls.NewListener(listener, cfg.ServerTLS), "https"
	}
	mux := http.NewServeMux()
	mux.Handle("POST "+helloPath, handle(maxHelloBytes, func(h Hello) (any, error) {
		_ = m.recordHello(h) // the sender finds the same problem in the response
		return m.self(), nil
	}))
	mux.Handle("POST "+messagePath, handle(maxMessageBytes, func(msg message) (any, error) { return struct{}{}, m.receive(msg) }))
	t.served = make(chan struct{})
	t.server = &http.Server{
		Handler: mux, ReadHeaderTimeout: connectTimeout, ReadTimeout: max(cfg.Timeout, connectTimeout),
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // the dialling node reports failed handshakes
	}
	go func() {
		defer close(t.served)
		_ = t.server.Serve(listener) // if it ends early, the other nodes report that this one does not answer
	}()
	return t, nil
}

func handle[T any](limit int64, answer func(T) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request T
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, limit)).Decode(&request); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		response, err := answer(request)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		_ = json.NewEncoder(w).Encode(response) // the sender repeats a request that gets no response
	}
}

func (t *transport) close() {
	if t.server == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if t.server.Shutdown(ctx) != nil {
		_ = t.server.Close() // only connections that have stalled are left
	}
	<-t.served
}

func (t *transport) post(ctx context.Context, address, path string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.scheme+"://"+address+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := t.client.Do(req)
	if err != nil {
		return cause(err)
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(io.LimitReader(resp.Body, maxHelloBytes))
	if err != nil {
		return cause(err)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.200q", resp.Status, strings.TrimSpace(string(content)))
	}
	return json.Unmarshal(content, response)
}

// cause returns a network error without the operation and the address.
func cause(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return errors.New("it hangs up; the node may still be running")
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
