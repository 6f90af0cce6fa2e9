package configs

import (
	"strings"
	"testing"
)

func TestTieringIsChecked(t *testing.T) {
	for line, want := range map[string]string{
		"URL=s3://records/a ENDPOINT=http://127.0.0.1:9000/": "",
		"URL=file:///srv/data-old":                           "",
		"URL=records":                                        "use s3://BUCKET/PREFIX",
		"REGION=here":                                        "is empty",
		"URL=s3://records ENDPOINT=127.0.0.1:9000":           "use https://HOST",
		"URL=s3://records ENDPOINT=http://127.0.0.1/records": "without a bucket",
		"URL=file:///mnt REGION=here":                        "names a directory",
		"URL=file:///srv/data/old":                           "overlaps",
		"URL=file:///srv":                                    "overlaps",
	} {
		env := []string{"QUORATE_NODE__DATA_DIR=/srv/data"}
		for setting := range strings.FieldsSeq(line) {
			env = append(env, "QUORATE_TIERING__"+setting)
		}
		if _, err := Load(Source{Dev: true, Env: env}); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
