package configs

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/knadh/koanf/v2"

	"github.com/quorate/quorate/core/node/configs/kafkaenv"
)

// kafkaProperties are the places at which people mount a file of settings into Kafka's image.
var kafkaProperties = []string{
	"/mnt/shared/config/server.properties", "/etc/kafka/docker/server.properties", "/etc/kafka/server.properties",
	"/opt/kafka/config/server.properties", "/opt/kafka/config/kraft/server.properties",
}

// kafkaVolume is where people mount a volume into Kafka's image.
const kafkaVolume = "/var/lib/kafka/data"

// mergeKafkaEnvironment overlays what the variables of the apache/kafka image set.
func (l *loader) mergeKafkaEnvironment(k *koanf.Koanf) kafkaenv.Translation {
	for _, file := range kafkaProperties {
		if _, err := os.Stat(file); err == nil {
			l.add("", Origin{Name: file}, "is not read: give its settings as KAFKA_ variables, and do not mount it")
		}
	}
	hostname, err := os.Hostname()
	if err != nil {
		hostname = "localhost"
	}
	t := kafkaenv.Translate(l.src.Env, hostname)
	for _, r := range t.Refusals {
		l.add("", translatedFrom(r.Variable), r.Reason)
	}
	// Merging these item by item would pair one source's addresses with the other's security, or join two clusters.
	for _, whole := range []string{"listeners", "cluster/peers"} {
		inside := func(key string) bool { return below(key, whole) }
		i := slices.IndexFunc(t.Settings, func(s kafkaenv.Setting) bool { return inside(s.Key) })
		if i >= 0 && slices.ContainsFunc(slices.Collect(maps.Keys(l.origins)), inside) {
			l.complain(whole, translatedFrom(t.Settings[i].Variable), "is also in the config file; set it in one place")
		}
	}
	settings := make(layer)
	for _, s := range t.Settings {
		l.assign(settings, s.Key, s.Value, translatedFrom(s.Variable), envName)
	}
	l.merge(k, settings)
	return t
}

func translatedFrom(variable string) Origin {
	return Origin{Name: "environment variable " + variable, Translated: true}
}

// checkTranslation reports the variables that c does not honour.
func (l *loader) checkTranslation(t kafkaenv.Translation, c *Config) {
	c.Warnings = append(c.Warnings, t.Notes...)
	if len(t.Ignored) > 0 {
		c.Warnings = append(c.Warnings, "these variables have no effect: "+strings.Join(t.Ignored, ", "))
	}
	if mounts, _ := os.ReadFile("/proc/self/mountinfo"); bytes.Contains(mounts, []byte(" "+kafkaVolume+" ")) && !below(c.Node.DataDir, kafkaVolume) {
		c.Warnings = append(c.Warnings, "the volume at "+kafkaVolume+" stays empty, because the data is in "+c.Node.DataDir+": set KAFKA_LOG_DIRS="+kafkaVolume)
	}
	for _, x := range c.Listeners {
		if r, ok := t.Unclaimed[strings.ToUpper(x.Name)]; ok {
			l.add("", translatedFrom(r.Variable), r.Reason)
		}
	}
	for _, need := range t.Needs {
		closed := need.BetweenNodes() && c.Single() && loopback(c.Cluster.Bind)
		if !closed && !l.hasValue(c, need.Key) && !l.tainted(need.Key) {
			l.add("", translatedFrom(need.Variable), need.Reason)
		}
	}
}

// hasValue reports whether a source has given a key, or one below it, a value that is not empty.
func (l *loader) hasValue(c *Config, prefix string) bool {
	for key, value := range flatten(*c).layer() {
		if _, set := l.origins[key]; set && below(key, prefix) && !slices.Contains([]string{"", "[]"}, fmt.Sprint(value)) {
			return true
		}
	}
	return false
}

// unwise is like wrong, for a value that Kafka starts with. In one of Kafka's variables, it is only a warning.
func (l *loader) unwise(c *Config, key, format string, args ...any) {
	if at := l.origins[key]; at.Translated {
		c.Warnings = append(c.Warnings, at.Name+": "+fmt.Sprintf(format, args...))
		return
	}
	l.wrong(key, format, args...)
}
