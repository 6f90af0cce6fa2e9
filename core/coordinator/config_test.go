package coordinator

import (
	"reflect"
	"strings"
	"testing"
)

func TestValidateReportsEveryZeroSetting(t *testing.T) {
	err := Config{}.Validate()
	if want := reflect.TypeFor[Config]().NumField(); err == nil || strings.Count(err.Error(), "must be above 0") != want {
		t.Errorf("got %v, want %d problems", err, want)
	}
}
