package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// selection is a mirror, with only the named topics if any were named.
type selection struct {
	mirrors.Status
	named []string
}

func (s selection) String() string {
	if len(s.named) == 0 {
		return "mirror " + s.Source
	}
	return strings.Join(s.named, ", ") + " of mirror " + s.Source
}

// find resolves the arguments SOURCE [TOPIC...]. The source may be left out before topics.
func (c cluster) find(ctx context.Context, args []string) (selection, error) {
	all, err := ask(ctx, c, mirrors.Describe, mirrors.Query{})
	if err != nil {
		return selection{}, err
	}
	return selectFrom(all, args)
}

func selectFrom(all []mirrors.Status, args []string) (selection, error) {
	at, named := slices.IndexFunc(all, func(m mirrors.Status) bool { return m.Source == args[0] }), args[1:]
	if at < 0 {
		at, named = slices.IndexFunc(all, func(m mirrors.Status) bool {
			return slices.Contains(namesOf(m.Topics), args[0]) || slices.Contains(m.Promoted, args[0])
		}), args
	}
	if at < 0 {
		return selection{}, fmt.Errorf("there is no mirror or mirrored topic %q; quorate mirror status lists them", args[0])
	}
	s := selection{all[at], cli.Unique(named)}
	if len(named) == 0 {
		return s, nil
	}
	s.Topics, s.Progress = nil, mirrors.Progress{}
	names := namesOf(all[at].Topics)
	for _, name := range s.named {
		switch i := slices.Index(names, name); {
		case i >= 0:
			s.Topics = append(s.Topics, all[at].Topics[i])
			s.Add(all[at].Topics[i].Progress)
		case slices.Contains(s.Promoted, name):
			return s, fmt.Errorf("topic %s has been promoted, and no longer follows %s", name, s.Source)
		default:
			return s, fmt.Errorf("mirror %s has no topic %q", s.Source, name)
		}
	}
	return s, nil
}

func namesOf(topics []mirrors.Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}
