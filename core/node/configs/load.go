package configs

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-viper/mapstructure/v2"
	"github.com/knadh/koanf/providers/confmap"
	"github.com/knadh/koanf/v2"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/core/node/configs/kafkaenv"
)

// Source is where a configuration comes from.
type Source struct {
	// Path is the config file; empty: none.
	Path string
	// Env is the environment, as os.Environ returns it.
	Env []string
	// Flags is a parsed flag set that was passed to AddFlags, or nil.
	Flags *pflag.FlagSet
	// Dev selects the development defaults.
	Dev bool
	// Port, if set, replaces the port of the first listener. With 0, the admin listener also defaults to a free port.
	Port *uint16

	// root replaces the container's file system in tests.
	root fs.FS
}

// defaults returns the values of unset keys.
func (s Source) defaults() Config {
	c := Default()
	if InContainer(s.Env) {
		c = containerDefault()
	}
	if s.Dev {
		return forDevelopment(c)
	}
	return c
}

// Load reads, merges and checks a configuration, and fills in the values derived from other
// keys (the peers of the backend, replication factors). Its error is *Problems.
func Load(src Source) (Config, error) {
	l := &loader{
		src:      src,
		problems: Problems{File: src.Path},
		origins:  make(map[string]Origin),
		sections: make(map[string]Origin),
	}
	cfg := l.load()
	if len(l.problems.List) > 0 {
		return Config{}, l.problems.sorted()
	}
	return cfg, nil
}

// load returns the merged configuration. Problems are collected in l.problems.
func (l *loader) load() Config {
	k := koanf.New("/")
	l.merge(k, flatten(l.src.defaults()).layer())
	if l.src.Path != "" {
		settings, lists := l.readFile()
		for _, key := range lists {
			k.Delete(key)
		}
		l.merge(k, settings)
	}
	fromFile := len(l.origins)
	var translation kafkaenv.Translation
	if InContainer(l.src.Env) {
		translation = l.mergeKafkaEnvironment(k)
	}
	l.merge(k, l.readEnvironment())
	l.merge(k, l.readFlags())

	cfg := l.unmarshal(k)
	l.usePort(&cfg)
	l.resolvePluginPath(&cfg)
	cfg.Origins = l.origins
	if l.src.Path != "" && fromFile == 0 {
		cfg.Warnings = append(cfg.Warnings, l.nothingSet())
	}
	cfg.Warnings = append(cfg.Warnings, l.valueWarnings...)
	cfg.Kafka = l.setOf(cfg.Kafka)
	l.advertised = map[string]bool{
		"cluster/advertise": cfg.Cluster.Advertise != "", "consensus/peer/advertise": cfg.Consensus.Peer.Advertise != "",
	}
	if InContainer(l.src.Env) {
		v := readVolumes(l.src.root)
		l.placeData(&cfg, v, translation.DataDirs)
		cfg.Warnings = append(cfg.Warnings, v.warnings(&cfg)...)
		l.reconcile(&cfg)
		l.resolveContainer(&cfg)
	}
	cfg.resolve()
	cfg.Mirror.resolve()
	l.check(&cfg)
	if InContainer(l.src.Env) {
		l.checkContainer(&cfg)
		l.checkTranslation(translation, &cfg)
	}
	return cfg
}

// nothingSet checks a file without settings, which may be the result of a failed template or a full disk. A node
// without settings looks healthy but starts a new cluster, or tells an existing cluster's clients to connect to
// 127.0.0.1. An empty file is therefore an error unless the settings come from elsewhere.
func (l *loader) nothingSet() (warning string) {
	if l.blank && len(l.origins) == 0 {
		l.add("", Origin{}, "is empty: use serve --dev, which needs no file, or set node/id")
		return ""
	}
	return "sets nothing: every key has its default, or comes from the environment or a flag"
}

// merge overlays settings on k.
func (l *loader) merge(k *koanf.Koanf, settings layer) {
	if err := k.Load(confmap.Provider(settings, "/"), nil); err != nil {
		l.add("", Origin{}, "cannot be merged: "+err.Error())
	}
}

// unmarshal returns the Config that k holds. All values have been checked.
func (l *loader) unmarshal(k *koanf.Koanf) Config {
	raw := k.Raw()
	raw["listeners"] = l.inOrder("listeners", raw["listeners"])
	var cfg Config
	decoder, err := mapstructure.NewDecoder(&mapstructure.DecoderConfig{Result: &cfg, TagName: "koanf", WeaklyTypedInput: true})
	if err == nil {
		err = decoder.Decode(raw)
	}
	if err != nil {
		l.add("", Origin{}, fmt.Sprintf("cannot be decoded: %v", err))
	}
	return cfg
}

// inOrder turns {"0": a, "1": b} into [a, b]. Lists are merged item by item and therefore kept by
// number. Items after a gap are reported as problems.
func (l *loader) inOrder(key string, items any) []any {
	byNumber, ok := items.(map[string]any)
	if !ok {
		return nil
	}
	list := make([]any, 0, len(byNumber))
	for len(list) < len(byNumber) {
		item, ok := byNumber[strconv.Itoa(len(list))]
		if !ok {
			l.gap(key, len(list))
			break
		}
		list = append(list, item)
	}
	return list
}

// gap reports every list value that follows a missing item.
func (l *loader) gap(key string, missing int) {
	for _, set := range slices.Sorted(maps.Keys(l.origins)) {
		number, _, _ := strings.Cut(strings.TrimPrefix(set, key+"/"), "/")
		if i, err := strconv.Atoi(number); below(set, key) && err == nil && i > missing {
			l.complain(set, l.origins[set], fmt.Sprintf("there is no %s/%d: the items of a list are numbered from 0, without gaps", key, missing))
		}
	}
}
