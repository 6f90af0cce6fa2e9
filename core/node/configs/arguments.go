package configs

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// flagWithBlank matches a part of a command line in which a blank follows or precedes a flag.
var flagWithBlank = regexp.MustCompile(`^-[^\s=]+\s+\S|\S\s+--?\w`)

// shellWords matches the words of a command line, with their quotes.
var shellWords = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)

var inQuotes = regexp.MustCompile(`"([^"]*)"|'([^']*)'`)

// ParseArguments reads a plugin's arguments from one text: a list in brackets, or words between commas. It refuses a
// command line that the commas would tear apart, and warns of a text that may be one.
func ParseArguments(line string) (args []string, warning string, err error) {
	line = strings.TrimSpace(line)
	if line == "" {
		return []string{}, "", nil
	}
	if strings.HasPrefix(line, "[") && strings.HasSuffix(line, "]") && yaml.Unmarshal([]byte(line), &args) == nil {
		return args, "", nil
	}
	args = strings.Split(line, ",")
	words := shellWords.FindAllString(line, -1)
	doubtful := len(words) > 1
	for i := range words {
		words[i] = inQuotes.ReplaceAllString(strings.TrimSuffix(words[i], ","), "$1$2")
	}
	for i, arg := range args[:len(args)-1] {
		switch {
		case strings.HasPrefix(strings.TrimSpace(args[i+1]), "-"):
		case flagWithBlank.MatchString(arg):
			return nil, "", fmt.Errorf("a single text is split at commas, not at blanks: write a list, %s", QuotedList(words))
		case strings.ContainsAny(arg, "=:"):
			doubtful = true
		}
	}
	if doubtful && !slices.Equal(args, words) {
		warning = fmt.Sprintf("the plugin gets %s; write that list, or %s if you mean that", QuotedList(args), QuotedList(words))
	}
	return args, warning, nil
}

// QuotedList returns a list as the config file and ParseArguments take it.
func QuotedList(items []string) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = strconv.Quote(item)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// setArguments is set for a plugin's arguments.
func (l *loader) setArguments(into layer, key, line string, at Origin) {
	args, warning, err := ParseArguments(line)
	if err != nil {
		l.complain(key, at, err.Error())
		return
	}
	if warning != "" {
		l.valueWarnings = append(l.valueWarnings, key+": "+warning)
	}
	into[key], l.origins[key] = args, at
}
