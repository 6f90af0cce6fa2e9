package configs

import "testing"

func TestConsoleURL(t *testing.T) {
	for want, admin := range map[string]Admin{
		"http://127.0.0.1:9644/":  {Bind: "127.0.0.1:9644"},
		"http://[::1]:9644/":      {Bind: "[::1]:9644"},
		"https://localhost:9644/": {Bind: "0.0.0.0:9644", TLS: ListenerTLS{Cert: "a", Key: "b"}},
		"":                        {Bind: "127.0.0.1:9644", Console: Console{Mode: "off"}},
	} {
		if got := (&Config{Admin: admin}).ConsoleURL(); got != want {
			t.Errorf("%+v: got %q, want %q", admin, got, want)
		}
	}
}
