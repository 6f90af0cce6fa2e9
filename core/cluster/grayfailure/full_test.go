package grayfailure

import "testing"

func TestFullBrokerIsIllOnlyIfOthersHaveRoom(t *testing.T) {
	for name, c := range map[string]struct {
		disks []Space
		ill   int
	}{
		"alone":                 {[]Space{SpaceFull}, 0},
		"one of two":            {[]Space{SpaceFull, ""}, 1},
		"one of three":          {[]Space{SpaceFull, "", ""}, 1},
		"two of three":          {[]Space{SpaceFull, SpaceFull, ""}, 0},
		"the others are behind": {[]Space{SpaceFull, SpaceTight, SpaceTight}, 0},
		"two of five":           {[]Space{SpaceFull, SpaceFull, "", "", ""}, 2},
	} {
		v := &Verdict{Well: map[int32]bool{}}
		var members []Member
		for id, s := range c.disks {
			members, v.Well[int32(id)] = append(members, Member{ID: int32(id), Report: &Report{Space: s}}), true
		}
		v.findFull(Config{}, members)
		if len(v.Findings) != c.ill || len(v.Well) != len(members)-c.ill {
			t.Errorf("%s: got %+v", name, v)
		}
	}
}
