package httpserver

import (
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/core/kafka/server"
)

func TestScrapersAreAnonymousOnlyWhereKafkaIsOpen(t *testing.T) {
	g := serveGuarded(t, func(c *Config) { c.Authenticate, c.Anonymous = false, true })
	g.SetNamedMetrics(nil, []KafkaListener{{Addr: tcp("192.0.2.1")}})
	for at, want := range map[string]string{"127.0.0.1": server.Anonymous, "192.0.2.1": server.Anonymous, "198.51.100.1": ""} {
		if who, ok := g.admitScraper(httptest.NewRecorder(), arrivingAt(at, nil), &conn{}); !ok || who.Principal != want {
			t.Errorf("at %s: got %q, %v; want %q", at, who.Principal, ok, want)
		}
	}
}
