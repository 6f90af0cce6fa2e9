package wire

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

var storeProblemKinds = map[consensus.StoreProblemKind]consensuspb.StoreProblemKind{
	consensus.StoreUnreachable: consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_UNREACHABLE,
	consensus.StoreSlow:        consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_SLOW,
	consensus.StoreRefusing:    consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_REFUSING,
	consensus.StoreDamaged:     consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_DAMAGED,
	consensus.StoreLost:        consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_LOST,
}

// StoreProblemKindToProto translates a kind. An unknown one becomes UNSPECIFIED.
func StoreProblemKindToProto(kind consensus.StoreProblemKind) consensuspb.StoreProblemKind {
	return storeProblemKinds[kind]
}

// StoreProblemKindFromProto is the reverse of StoreProblemKindToProto. An unknown code becomes "".
func StoreProblemKindFromProto(code consensuspb.StoreProblemKind) consensus.StoreProblemKind {
	for kind, known := range storeProblemKinds {
		if known == code {
			return kind
		}
	}
	return ""
}
