// Package certreload watches certificate files while a node runs and passes changed contents to
// their users, for future connections.
//
// The files are polled every [Interval] instead of relying on file system notifications: that works
// for files that are overwritten, renamed into place, or replaced by switching a symbolic link
// above them, as Kubernetes does, on any file system. Unusable contents are logged and ignored.
package certreload

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/auth/pemfile"
)

// Interval is how often the files are polled.
const Interval = 2 * time.Second

// Files are the paths of a certificate, its key, and the authorities that sign the peers'
// certificates. An empty path means no file.
type Files struct{ CA, Cert, Key string }

// Material is the content of the files, in PEM.
type Material struct{ CA, Cert, Key []byte }

// Read reads the files. It fails, naming the file and the cause, unless the key belongs to the
// certificate and the CA file has a certificate.
func (f Files) Read() (Material, error) {
	var ca, cert, key pemfile.File
	var err error
	for _, one := range []struct {
		path string
		into *pemfile.File
	}{{f.CA, &ca}, {f.Cert, &cert}, {f.Key, &key}} {
		if one.path == "" {
			continue
		}
		if *one.into, err = pemfile.Read(one.path); err != nil {
			return Material{}, err
		}
	}
	if f.Cert != "" && f.Key != "" {
		_, err = pemfile.Pair(cert, key)
	}
	if err == nil && f.CA != "" { // without a pool, package tls would trust the system's authorities
		_, err = ca.Pool()
	}
	return Material{CA: ca.Content, Cert: cert.Content, Key: key.Content}, err
}

func (m Material) equal(other Material) bool {
	return bytes.Equal(m.CA, other.CA) && bytes.Equal(m.Cert, other.Cert) && bytes.Equal(m.Key, other.Key)
}

// Pair returns the certificate and key, if they match and are currently valid.
func (m Material) Pair() (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(m.Cert, m.Key)
	if err != nil {
		return pair, err
	}
	switch now := time.Now(); {
	case now.After(pair.Leaf.NotAfter):
		return pair, fmt.Errorf("the certificate expired on %s", pair.Leaf.NotAfter.Format(time.RFC3339))
	case now.Before(pair.Leaf.NotBefore):
		return pair, fmt.Errorf("the certificate is not valid before %s", pair.Leaf.NotBefore.Format(time.RFC3339))
	}
	return pair, nil
}

// Authorities returns the CA certificates as a pool, or nil if there are none.
func (m Material) Authorities() (*x509.CertPool, error) {
	if len(m.CA) == 0 {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(m.CA) {
		return nil, errors.New("the CA file holds no PEM certificate")
	}
	return pool, nil
}

// CheckPeer reports why other nodes, which have the same authorities, would refuse
// the certificate.
func (m Material) CheckPeer() error {
	pair, err := m.Pair()
	if err != nil {
		return err
	}
	pool, err := m.Authorities()
	if err != nil {
		return err
	}
	intermediates := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		intermediates.AddCert(c)
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		_, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: pool, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}})
		if err != nil {
			return fmt.Errorf("other nodes would refuse the certificate: %w", err)
		}
	}
	return nil
}

// Watcher watches sets of files. All methods may be called concurrently.
type Watcher struct {
	interval time.Duration
	log      *slog.Logger
	asked    chan struct{} // capacity 1; requests an immediate poll

	mu      sync.Mutex
	watched []*watched
}

// watched is one set of files. Only Run changes it.
type watched struct {
	name    string
	files   Files
	use     func(context.Context, Material) error
	current Material
	problem string // found by the last poll
	logged  bool   // problem has been logged
}

// NewWatcher returns a watcher that polls every interval.
func NewWatcher(interval time.Duration, log *slog.Logger) *Watcher {
	return &Watcher{interval: interval, log: log.With("component", "certificates"), asked: make(chan struct{}, 1)}
}

// Add watches files; current is their initial content. Run calls use when it changes. If
// use fails, the old material stays in effect and use is called again at the next poll. The
// result ends the watch; a poll that has begun may still call use.
func (w *Watcher) Add(name string, files Files, current Material, use func(context.Context, Material) error) (remove func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	added := &watched{name: name, files: files, use: use, current: current}
	w.watched = append(w.watched, added)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.watched = slices.DeleteFunc(w.watched, func(f *watched) bool { return f == added })
	}
}

// LookNow makes Run poll the files immediately.
func (w *Watcher) LookNow() {
	select {
	case w.asked <- struct{}{}:
	default: // a poll is already pending
	}
}

// Run polls the files until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	tick := time.NewTicker(w.interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-w.asked:
		}
		for _, f := range w.all() {
			w.poll(ctx, f)
		}
	}
}

func (w *Watcher) all() []*watched {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.watched)
}

func (w *Watcher) poll(ctx context.Context, f *watched) {
	fresh, err := f.files.Read()
	if err == nil {
		if fresh.equal(f.current) {
			f.problem, f.logged = "", false
			return
		}
		if err = f.use(ctx, fresh); err == nil {
			f.current, f.problem, f.logged = fresh, "", false
			w.log.Info("certificates renewed", "for", f.name, "valid_until", fresh.until())
			return
		}
	}
	if ctx.Err() == nil {
		w.logProblem(f, err)
	}
}

// logProblem logs a problem once, and only after seeing it twice: certificate and key are rarely
// replaced atomically.
func (w *Watcher) logProblem(f *watched, err error) {
	if f.problem != err.Error() {
		f.problem, f.logged = err.Error(), false
		return
	}
	if f.logged {
		return
	}
	f.logged = true
	w.log.Error("new certificates cannot be used: the old ones are kept", "for", f.name, "cert", f.files.Cert, "key", f.files.Key,
		"ca", f.files.CA, "error", err, "valid_until", f.current.until())
}

// until formats the certificate's expiry, or returns "" if it cannot be read.
func (m Material) until() string {
	pair, err := tls.X509KeyPair(m.Cert, m.Key)
	if err != nil {
		return ""
	}
	return pair.Leaf.NotAfter.Format(time.RFC3339)
}
