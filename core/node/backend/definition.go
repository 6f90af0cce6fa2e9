package backend

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// definition is how a backend is run, for one generation or for topics. The data directory remembers it, because the operator
// may remove the backend from the config file while the node still needs it.
type definition struct {
	Generation uint64 `json:"generation"`
	Backend    string `json:"backend"`
	// Plugin is the name that an external backend gave itself.
	Plugin string `json:"plugin,omitempty"`
	// OnStore reports that the plugin of a metadata log keeps that in an external store. Earlier releases did not
	// record it.
	OnStore  *bool          `json:"on_store,omitempty"`
	External executable     `json:"external,omitzero"`
	Options  map[string]any `json:"options,omitempty"`
	// Listen, Advertise and TLS are those of the backend's section, and usually empty.
	Listen     string   `json:"listen,omitempty"`
	Advertise  string   `json:"advertise,omitempty"`
	TLS        tlsFiles `json:"tls,omitzero"`
	PortOffset int      `json:"port_offset,omitempty"`
}

// executable has the fields of configs.External.
type executable struct {
	Path   string            `json:"path"`
	SHA256 string            `json:"sha256"`
	Lines  bool              `json:"lines,omitempty"`
	Args   []string          `json:"args,omitempty"`
	Env    map[string]string `json:"env,omitempty"`
}

// tlsFiles has the fields of configs.PeerTLS.
type tlsFiles struct {
	CA          string   `json:"ca,omitempty"`
	Cert        string   `json:"cert,omitempty"`
	Key         string   `json:"key,omitempty"`
	ServerName  string   `json:"server_name,omitempty"`
	AllowedSANs []string `json:"allowed_sans,omitempty"`
}

func (e executable) equal(other executable) bool {
	return e.Path == other.Path && e.SHA256 == other.SHA256 && e.Lines == other.Lines && slices.Equal(e.Args, other.Args) && maps.Equal(e.Env, other.Env)
}

// section returns d as the config file would have it.
func (d definition) section() configs.Backend {
	return configs.Backend{
		External: configs.External(d.External), Options: d.Options,
		Peer: configs.BackendPeer{Listen: d.Listen, Advertise: d.Advertise, TLS: configs.PeerTLS(d.TLS)},
	}
}

// tlsKey returns the key that names the backend's certificates.
func (d definition) tlsKey() string {
	if d.TLS.Cert != "" {
		return configs.SectionKey(d.Backend) + "/peer/tls"
	}
	return "consensus/peer/tls"
}

// implied reports whether d follows from the backend's name.
func (d definition) implied() bool {
	return d.External.Path == "" && len(d.Options) == 0 && d.Listen == "" && d.Advertise == "" && d.TLS.Cert == ""
}

// definitions are those that a data directory remembers.
type definitions []definition

func readDefinitions(path string) (definitions, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var all definitions
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.UseNumber() // a large option must not become a float
	if err := decoder.Decode(&all); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; define the node's backend in the config file, and move this file aside", path, err)
	}
	return all, nil
}

// find returns the definition of a generation. A recovery or restore turns any generation into number 0.
func (all definitions) find(g backendswitch.Generation) (definition, bool) {
	i := slices.IndexFunc(all, func(d definition) bool { return d.Backend == g.Backend && d.Generation == g.Number })
	if i < 0 && g.Number == 0 {
		i = slices.IndexFunc(all, func(d definition) bool { return d.Backend == g.Backend })
	}
	if i < 0 {
		return definition{}, false
	}
	return all[i], true
}

// write keeps the definitions of the generations in use.
func (all definitions) write(dataDir string, inUse []backendswitch.Generation) error {
	var kept definitions
	for _, g := range inUse {
		if d, ok := all.find(g); ok {
			kept = append(kept, d)
		}
	}
	return kept.writeTo(datadir.DefinitionsOf(dataDir))
}

// writeTo stores the definitions that are not implied. Only the owner can read the file, because a plugin's
// environment may hold secrets. Without any, there is no file.
func (all definitions) writeTo(path string) error {
	kept := slices.DeleteFunc(slices.Clone(all), definition.implied)
	if len(kept) == 0 {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	content, err := json.MarshalIndent(kept, "", "  ")
	if err != nil {
		return err
	}
	content = append(content, '\n')
	if now, err := os.ReadFile(path); err == nil && bytes.Equal(now, content) {
		return nil
	}
	return durablefs.WriteFile(path, content)
}

// fromFile returns the configuration's definition of a backend, with the port of consensus/peer.
func fromFile(cfg configs.Config, g backendswitch.Generation) (definition, error) {
	b, ok := cfg.Definition(g.Backend)
	d := definition{
		Generation: g.Number, Backend: g.Backend, External: executable(b.External), Options: b.Options,
		Listen: b.Peer.Listen, Advertise: b.Peer.Advertise, TLS: tlsFiles(b.Peer.TLS),
	}
	if !ok {
		return d, startupcheck.Misconfigured(fmt.Errorf("the metadata log needs the backend %s, which the configuration does not define: set %s", g.Backend, configs.ExternalKey(g.Backend)))
	}
	return d, nil
}

// completed returns d, which comes from cfg, with what only the remembered definition has.
func (d definition) completed(known definition, cfg configs.Config) definition {
	if _, defined := cfg.Definition(d.Backend); !defined {
		d.External, d.Options = known.External, nil
	}
	if d.Listen == "" && d.Advertise == "" { // the other nodes still dial that address
		d.Listen, d.Advertise = known.Listen, known.Advertise
	}
	if configs.SectionOf(d.Backend) == configs.SectionOf(cfg.Consensus.Backend) {
		return d
	}
	// The file is about another backend now, so what it omits of this one has not been reset.
	d.Options = OverrideOptions(known.Options, d.Options)
	if d.TLS.Cert == "" {
		d.TLS = known.TLS
	}
	return d
}
