package coordinator

import (
	"reflect"
	"strings"
	"testing"
)

func TestValidateReportsEveryZeroSetting(t *testing.T) {
	err := Config{}.Validate()
	want := reflect.TypeFor[Config]().NumField() - 1 // Clock may be nil
	if err == nil || strings.Count(err.Error(), "must be above 0") != want {
		t.Errorf("got %v, want %d problems", err, want)
	}
}
