package configs

import (
	"net"
	"net/url"
)

// ConsoleURL returns the address of the web console for a browser on the node's machine, or "" if it is off.
func (c *Config) ConsoleURL() string {
	host, port, err := net.SplitHostPort(c.Admin.Bind)
	if err != nil || c.Admin.Console.Mode == "off" {
		return ""
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	address := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port), Path: "/"}
	if c.Admin.TLS.Enabled() {
		address.Scheme = "https"
	}
	return address.String()
}
