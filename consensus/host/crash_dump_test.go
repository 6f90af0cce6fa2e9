package host

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestLastWordsBeginWithThePanic(t *testing.T) {
	for _, tt := range []struct{ first, last string }{
		{"panic: oh", "noise"},
		{"fatal error: concurrent map writes", "noise"},
		{"thread 'main' panicked at src/main.rs:2:5:", "the end"},
		{"Traceback (most recent call last):", "the end"},
		{`Exception in thread "main" java.lang.Error`, "the end"},
	} {
		s := &stderrLog{log: slog.New(slog.DiscardHandler)}
		fmt.Fprintln(s, "noise\nException in thread that was harmless\n"+`{"@message": "still here"}`)
		fmt.Fprintf(s, "%s\n\ninner\n%sthe end\n", tt.first, strings.Repeat("outer\n", 2*dumpLines))
		words := s.lastWords()
		if words[0] != tt.first+"\ninner"+strings.Repeat("\nouter", dumpLines-2)+"\n[3 lines omitted]"+strings.Repeat("\nouter", dumpLines-1)+"\nthe end" || words[len(words)-1] != tt.last {
			t.Errorf("got %q, want the lines from %q first, and %q last", words, tt.first, tt.last)
		}
	}
}
