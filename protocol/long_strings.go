package protocol

import (
	"math"
	"reflect"
	"strings"
	"unicode/utf8"
)

// maxString is the length in bytes of the longest string that Kafka reads, in flexible versions too. kmsg's AppendTo
// returns nil for a message with a longer one, and kbin leaves the string out.
const maxString = math.MaxInt16

// shorten cuts s to at most maxString bytes, between two characters.
func shorten(s string) string {
	if len(s) <= maxString {
		return s
	}
	end := maxString
	for end > maxString-utf8.UTFMax && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}

// shortenMessages shortens the error messages in v, a part of a kmsg response. A message that quotes a string of the
// request can exceed maxString. Other strings stay, because a client would take a part of one for the whole.
func shortenMessages(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		shortenMessages(v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				shortenMessages(v.Index(i))
			}
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !value.CanSet() {
				continue
			}
			if !strings.HasSuffix(field.Name, "Message") {
				shortenMessages(value)
			} else if text, ok := reflect.TypeAssert[*string](value); ok && text != nil && len(*text) > maxString {
				value.Set(reflect.ValueOf(new(shorten(*text))))
			}
		}
	}
}
