package frame

import (
	"errors"
	"net/http"
	"strings"
)

// contentSecurityPolicy allows nothing inline and nothing from other hosts.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'self'; frame-ancestors 'none'"

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin") // with no-referrer, browsers would send the console's own forms with a null Origin
	h.Set("Cache-Control", "no-store")
}

var errCrossOrigin = errors.New("the request came from another site, so the console refuses it; behind a proxy, pass on the Host header or set X-Forwarded-Host")

// checkSource refuses requests that another web page may have made the browser send. Such a page may only link to the
// console.
func (c *Console) checkSource(r *http.Request) error {
	if err := c.cfg.Gate.CheckHost(r); err != nil {
		return err
	}
	if isForeign(r) && r.Header.Get("Sec-Fetch-Dest") != "document" {
		return errCrossOrigin
	}
	// A foreign page cannot set X-Forwarded-Host: that needs a preflight request, which the console does not answer.
	public := *r
	if host, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Host"), ","); host != "" {
		public.Host = strings.TrimSpace(host)
	}
	var protection http.CrossOriginProtection
	if protection.Check(r) != nil && protection.Check(&public) != nil {
		return errCrossOrigin
	}
	return nil
}

// isForeign reports whether the browser says that a page of another origin caused the request.
func isForeign(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "cross-site" || site == "same-site"
}
