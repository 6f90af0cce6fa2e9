package tiering

import "testing"

func TestIsOriginal(t *testing.T) {
	earlier := []Place{{1, 10, 100, 5, 50}, {2, 20, 200, 6, 60}}
	for name, tt := range map[string]struct {
		now  []Place
		want bool
	}{
		"the same processes":           {earlier, true},
		"one has restarted":            {[]Place{{1, 10, 100, 7, 70}}, true},
		"one vouches for a new disk":   {[]Place{{1, 10, 101, 7, 70}, earlier[1]}, true},
		"an unknown directory":         {[]Place{{1, 10, 0, 7, 70}}, true},
		"all have other addresses":     {[]Place{{1, 11, 100, 7, 70}, {2, 21, 200, 8, 80}}, false},
		"all have other directories":   {[]Place{{1, 10, 101, 7, 70}, {2, 20, 201, 8, 80}}, false},
		"another broker has the place": {[]Place{{3, 10, 100, 7, 70}}, false},
		"a later process has run":      {[]Place{{1, 10, 100, 5, 51}, earlier[1]}, false},
	} {
		if got := IsOriginal(tt.now, earlier); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
