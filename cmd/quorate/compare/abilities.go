package compare

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
)

const whatItCanDo = "What can it do?"

// Abilities are what a backend says about itself, and what its certificate confirms.
type Abilities struct {
	Capabilities []string             `json:"capabilities"`
	Limits       plugincatalog.Limits `json:"limits"`
	// Level is the conformance level in the certificate next to the executable, or 0 if there is no valid one.
	Level int  `json:"conformance_level"`
	Quick bool `json:"conformance_quick,omitempty"`
	// Topics is the conformance kit's verdict "can carry topics".
	Topics conformance.TopicsVerdict `json:"topics"`
	// NoTopics says why no records were measured on the backend. It is empty if it carries topics.
	NoTopics string `json:"no_topics,omitempty"`
}

func abilitiesOf(p plugincatalog.Plugin, inProcess bool) *Abilities {
	c := p.Conformance()
	a := &Abilities{
		Capabilities: p.Capabilities, Limits: p.Limits, Level: c.Certificate.Level, Quick: c.Certificate.Quick, Topics: c.Topics,
		NoTopics: p.UnfitForTopics,
	}
	if inProcess && a.NoTopics == "" {
		a.NoTopics = "a backend that carries topics always runs in a process of its own"
	}
	return a
}

// carriesTopics reports whether records are measured on a contender.
func (c Contender) carriesTopics() bool { return c.Abilities != nil && c.Abilities.NoTopics == "" }

// ability is a row of the table of abilities, with a cell for each contender.
type ability struct {
	Label string
	Cells []string
}

// abilities returns that table, or nil for a result of an earlier version.
func (r *Result) abilities() []ability {
	var capabilities []string
	for _, c := range r.Contenders {
		if c.Abilities == nil {
			return nil
		}
		capabilities = append(capabilities, c.Abilities.Capabilities...)
	}
	row := func(label string, cell func(Contender) string) ability {
		a := ability{Label: label}
		for _, c := range r.Contenders {
			a.Cells = append(a.Cells, cell(c))
		}
		return a
	}
	rows := []ability{
		row("conformance level", Contender.level),
		row("carries topics", Contender.topics),
		row("most groups", func(c Contender) string { return limit(c.Abilities.Limits.Groups) }),
		row("most members of a group", func(c Contender) string { return limit(c.Abilities.Limits.Members) }),
	}
	slices.Sort(capabilities)
	for _, name := range slices.Compact(capabilities) {
		rows = append(rows, row(name, func(c Contender) string {
			if slices.Contains(c.Abilities.Capabilities, name) {
				return "yes"
			}
			return "no"
		}))
	}
	return rows
}

// builtIn reports whether the contender is a backend that `make verify-builtin` checks, with the same settings.
func (c Contender) builtIn() bool {
	return c.Path == "" && len(c.Options) == 0 && (c.Backend == "etcd-raft" || c.Backend == "hashicorp-raft")
}

func (c Contender) level() string {
	switch a := c.Abilities; {
	case a.Level > 0:
		return conformance.Certificate{Level: a.Level, Quick: a.Quick}.Grade()
	case c.builtIn():
		return "3 (quick), built in"
	default:
		return "no certificate"
	}
}

// certificateNotes says what is known of the contenders without a certificate, and how to get one.
func (r *Result) certificateNotes() (out []string) {
	var builtIn []string
	missing := false
	for _, c := range r.Contenders {
		if c.Abilities == nil || c.Abilities.Level > 0 {
			continue
		}
		missing = true
		if c.builtIn() && !slices.Contains(builtIn, c.Backend) {
			builtIn = append(builtIn, c.Backend)
		}
	}
	if len(builtIn) > 0 {
		out = append(out, fmt.Sprintf("Quorate's own tests verify %s to level 3 (quick), with topics and default settings", enumerate(builtIn)))
	}
	if missing {
		out = append(out, "to certify a build, run `quorate plugin verify BACKEND --level 3 --certificate DIR` with the directory of its executable")
	}
	return out
}

func (c Contender) topics() string {
	switch a := c.Abilities; {
	case a.NoTopics != "":
		return "no"
	case a.Topics.Earned(), a.Level == 0 && c.builtIn():
		return "yes"
	case a.Topics.Answer == conformance.TopicsNo:
		return "yes, but it failed the kit"
	default:
		return "yes, not certified"
	}
}

func limit(n uint32) string {
	if n == 0 {
		return "not stated"
	}
	return fmt.Sprint(n)
}
