package humanize

import "testing"

func TestBackend(t *testing.T) {
	for _, tt := range []struct{ name, plugin, want string }{
		{"external", "toy", "toy"},
		{"external", "", "external"},
		{"external+my-toy", "my toy", "my toy"},
		{"external+toy", "", "toy"},
		{"mine", "toy", "mine"},
		{"mine+toy", "toy", "mine+toy"},
	} {
		if got := Backend(tt.name, tt.plugin); got != tt.want {
			t.Errorf("Backend(%q, %q) = %q, want %q", tt.name, tt.plugin, got, tt.want)
		}
	}
}
