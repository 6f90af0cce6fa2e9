package configs

import (
	"net"
	"strconv"
)

// usePort applies Source.Port. Like any flag, it overrides the environment.
func (l *loader) usePort(c *Config) {
	if l.src.Port == nil || len(c.Listeners) == 0 {
		return
	}
	port := strconv.Itoa(int(*l.src.Port))
	move := func(key string, address *string) {
		if host, _, err := net.SplitHostPort(*address); err == nil { // otherwise check reports it
			*address, l.origins[key] = net.JoinHostPort(host, port), Origin{Name: "flag --port"}
		}
	}
	move("listeners/0/bind", &c.Listeners[0].Bind)
	if _, set := l.origins["admin/bind"]; !set && port == "0" {
		c.Admin.Bind = anyPort
		move("admin/bind", &c.Admin.Bind)
	}
}
