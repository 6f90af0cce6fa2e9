package kafkaexporter

import (
	"bufio"
	"strconv"
	"strings"
	"unicode/utf8"
)

// text writes gauges in Prometheus' text format. The client library would first build every series in memory, which
// for a large cluster takes longer than all the rest of a scrape. Errors stay in out until it is flushed.
type text struct {
	out  *bufio.Writer
	name string // of the current gauge
}

// gauge starts a gauge, whose samples follow.
func (t *text) gauge(name, help string) {
	t.name = name
	t.write(append(t.out.AvailableBuffer(), "# HELP "+name+" "+help+"\n# TYPE "+name+" gauge\n"...))
}

func (t *text) write(line []byte) { _, _ = t.out.Write(line) }

// sample writes a value. labels come from label, joined by commas.
func (t *text) sample(labels string, value int64) {
	line := append(t.out.AvailableBuffer(), t.name...)
	if labels != "" {
		line = append(append(append(line, '{'), labels...), '}')
	}
	t.finish(line, value)
}

// partition is like sample, and adds the label partition.
func (t *text) partition(labels string, partition int, value int64) {
	line := append(append(append(t.out.AvailableBuffer(), t.name...), '{'), labels...)
	line = strconv.AppendInt(append(line, `,partition="`...), int64(partition), 10)
	t.finish(append(line, `"}`...), value)
}

func (t *text) finish(line []byte, value int64) {
	t.write(append(strconv.AppendInt(append(line, ' '), value, 10), '\n'))
}

func label(name, value string) string {
	value = strings.ReplaceAll(value, `\`, `\\`)
	value = strings.ReplaceAll(value, `"`, `\"`)
	return name + `="` + strings.ReplaceAll(value, "\n", `\n`) + `"`
}

// labelValue returns a name as it is, unless Prometheus would refuse the whole scrape for it. It is then quoted as in Go.
func labelValue(name string) string {
	if utf8.ValidString(name) && !strings.Contains(name, "\x00") {
		return name
	}
	return strconv.Quote(name)
}

func oneIf(holds bool) int64 {
	if holds {
		return 1
	}
	return 0
}
