package httpserver

import (
	"net/http"
	"os"
	"strings"
)

// serveCommandLine is like pprof.Cmdline, but hides the options of backends. Only a plugin knows which of them are
// secret, and this route is served before any has started.
func serveCommandLine(w http.ResponseWriter, _ *http.Request) {
	shown := make([]string, len(os.Args))
	for i, arg := range os.Args {
		shown[i] = withoutOption(arg)
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	say(w, http.StatusOK, strings.Join(shown, "\x00"))
}

// withoutOption hides the value in KEY=VALUE or --set=KEY=VALUE, if the key is that of a backend's option or variable.
func withoutOption(arg string) string {
	key, value, ok := strings.Cut(strings.TrimPrefix(arg, "--set="), "=")
	mayBeSecret := strings.Contains(key, "/options/") || strings.Contains(key, "/env/")
	if !ok || !mayBeSecret {
		return arg
	}
	return strings.TrimSuffix(arg, value) + "(hidden)"
}
