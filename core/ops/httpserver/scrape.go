package httpserver

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorate/quorate/core/kafka/server"
)

const (
	metricsPath        = "/metrics"
	clusterMetricsPath = "/metrics/cluster"
	// maxScrapes bounds the scrapes in progress on each of those paths, and scrapeWait the time of one.
	maxScrapes = 4
	scrapeWait = 10 * time.Second
	// sendWait is how long a scraper may take to read the cluster's metrics.
	sendWait = 30 * time.Second
)

// Scraper is the sender of a request for metrics.
type Scraper struct {
	// Principal is empty if it has not identified itself, and could not use a Kafka listener anonymously.
	Principal, Host string
	// Foreign is set if it has used an unknown host name. It may then be a web page, and must see no names.
	Foreign bool
}

// NamedMetrics provides the metrics that name topics and groups, as far as a scraper may see them.
type NamedMetrics interface {
	// Topics returns what /metrics adds to the registry.
	Topics(Scraper) prometheus.Collector
	// Cluster returns a function that writes /metrics/cluster in the text format.
	Cluster(context.Context, Scraper) (write func(io.Writer) error, err error)
}

// namedMetrics adds the listeners that decide whether a scraper without credentials is User:ANONYMOUS.
type namedMetrics struct {
	NamedMetrics
	listeners []KafkaListener
}

// SetNamedMetrics serves m from now on.
func (s *Server) SetNamedMetrics(m NamedMetrics, listeners []KafkaListener) {
	s.named.Store(&namedMetrics{m, listeners})
}

// admitScraper reports whether a request for metrics may proceed. If not, it has sent the response. Unless the listener
// needs users, it refuses nobody and checks no password.
func (s *Server) admitScraper(w http.ResponseWriter, r *http.Request, c *conn) (who Scraper, ok bool) {
	who = Scraper{Host: remoteHost(r).String(), Foreign: s.hosts.check(r) != nil}
	if s.cfg.Authenticate {
		who.Principal, ok = s.guard.admitAs(w, r, c)
		return who, ok
	}
	if named := s.named.Load(); named != nil && entrancesFor(r, s.cfg.originOf(r), named.listeners).admitAnonymous() {
		who.Principal = server.Anonymous
	}
	if users := s.guard.users.Load(); users != nil && hasCertificate(r) {
		who.Principal = "" // a Kafka listener refuses a certificate that maps to no user
		if id, err := users.Certificates.Identify(r.TLS.PeerCertificates[0]); err == nil {
			who.Principal = id.Principal()
		}
	}
	return who, true
}

type scraperKey struct{}

// scrapeHandler limits the scrapes in progress, and passes on the scraper that route has admitted.
func scrapeHandler(serve func(http.ResponseWriter, *http.Request, Scraper)) http.HandlerFunc {
	running := make(chan struct{}, maxScrapes)
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), scrapeWait)
		defer cancel()
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		case <-ctx.Done():
			say(w, http.StatusServiceUnavailable, "too many scrapes are in progress; try again\n")
			return
		}
		who, _ := ctx.Value(scraperKey{}).(Scraper)
		serve(w, r.WithContext(ctx), who)
	}
}

func (s *Server) serveMetrics(w http.ResponseWriter, r *http.Request, who Scraper) {
	all := prometheus.Gatherers{s.metrics}
	if named := s.named.Load(); named != nil {
		topics := prometheus.NewRegistry()
		topics.MustRegister(named.Topics(who))
		all = append(all, topics)
	}
	promhttp.HandlerFor(all, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

func (s *Server) serveClusterMetrics(w http.ResponseWriter, r *http.Request, who Scraper) {
	named := s.named.Load()
	if named == nil {
		s.start.refuse(w, r)
		return
	}
	if !s.hosts.admit(w, r) {
		return
	}
	write, err := named.Cluster(r.Context(), who)
	if err != nil {
		say(w, http.StatusServiceUnavailable, err.Error()+"\n")
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Vary", "Accept-Encoding")
	err = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(sendWait))
	if err == nil {
		err = writeCompressed(w, r, write)
	}
	if err != nil {
		s.log.Debug("cannot send the cluster's metrics", "remote", r.RemoteAddr, "error", err)
	}
}

// writeCompressed uses gzip if the request simply asks for it, as scrapers do.
func writeCompressed(w http.ResponseWriter, r *http.Request, write func(io.Writer) error) error {
	for encoding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if !strings.EqualFold(strings.TrimSpace(encoding), "gzip") {
			continue
		}
		w.Header().Set("Content-Encoding", "gzip")
		packed, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
		if err != nil {
			return err
		}
		if err := write(packed); err != nil {
			return err
		}
		return packed.Close()
	}
	return write(w)
}
