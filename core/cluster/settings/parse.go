package settings

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// parse reads a value as Kafka's ConfigDef does, and returns its canonical form.
func (t Type) parse(text string) (string, error) {
	text = strings.TrimSpace(text)
	switch t {
	case Boolean:
		if word := strings.ToLower(text); word == "true" || word == "false" {
			return word, nil
		}
		return "", errors.New("Expected value to be either true or false") //nolint:staticcheck // Kafka's wording
	case Short:
		return integer(text, 16, "SHORT")
	case Int:
		return integer(text, 32, "INT")
	case Long:
		return integer(text, 64, "LONG")
	case Double:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return "", errors.New("Not a number of type DOUBLE") //nolint:staticcheck // Kafka's wording
		}
		return formatFloat(f), nil
	case List:
		return strings.Join(distinct(Split(text)), ","), nil
	default:
		return text, nil
	}
}

func integer(text string, bits int, name string) (string, error) {
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil {
		return "", errors.New("Not a number of type " + name)
	}
	return strconv.FormatInt(n, 10), nil
}

// formatFloat writes a number as Java does: 1.0, 1.7E308.
func formatFloat(f float64) string {
	s := strings.Replace(strconv.FormatFloat(f, 'G', -1, 64), "E+", "E", 1)
	if strings.Trim(s, "-0123456789") == "" {
		s += ".0"
	}
	return s
}

// distinct removes duplicate items.
func distinct(items []string) (kept []string) {
	for _, item := range items {
		if !slices.Contains(kept, item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// Edit returns a list with items added or removed.
func (s Setting) Edit(list, items string, add bool) string {
	if add {
		return strings.Join(append(Split(list), Split(items)...), ",")
	}
	edit := Split(items)
	return strings.Join(slices.DeleteFunc(Split(list), func(item string) bool { return slices.Contains(edit, item) }), ",")
}

// Fold returns the stored form of a name that is accepted in any case.
func Fold(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

// Split returns the trimmed items of a list. An empty string is an empty list.
func Split(text string) []string {
	if text = strings.TrimSpace(text); text == "" {
		return nil
	}
	items := strings.Split(text, ",")
	for n, item := range items {
		items[n] = strings.TrimSpace(item)
	}
	return items
}
