package clustertime

import (
	"testing"
	"testing/synctest"
	"time"
)

const (
	day     = 24 * time.Hour
	session = time.Second
	unknown = time.Duration(1) // stands for the zero time
)

func at(offset time.Duration) time.Time {
	if offset == unknown {
		return time.Time{}
	}
	return time.Now().Add(offset)
}

func spanAt(earliest, latest time.Duration) Span { return Span{at(earliest), at(latest)} }

func TestPoll(t *testing.T) {
	type clocks = map[int32]time.Duration
	for name, tt := range map[string]struct {
		nodes            int32
		gone, heard      clocks // those that are gone were heard silence ago
		silence          time.Duration
		earliest, latest time.Duration
	}{
		"nothing is heard":          {nodes: 3, earliest: unknown, latest: unknown},
		"a single node":             {nodes: 1, heard: clocks{1: day}, earliest: day, latest: day},
		"one of three is ahead":     {nodes: 3, heard: clocks{1: day, 2: 0, 3: 0}},
		"one of three is behind":    {nodes: 3, heard: clocks{1: -day, 2: 0, 3: 0}},
		"two of five are ahead":     {nodes: 5, heard: clocks{1: day, 2: day, 3: 0, 4: 0, 5: 0}},
		"a majority decides":        {nodes: 3, heard: clocks{1: day, 2: day, 3: 0}, earliest: day, latest: day},
		"only a wrong one is heard": {nodes: 3, heard: clocks{1: day}, earliest: unknown, latest: day},
		"two of five are heard":     {nodes: 5, heard: clocks{1: -day, 2: 0}, earliest: unknown},
		"one of two is ahead":       {nodes: 2, heard: clocks{1: day, 2: 0}, latest: day},
		"one of two is behind":      {nodes: 2, heard: clocks{1: -day, 2: 0}, earliest: -day},
		"one of two is heard":       {nodes: 2, heard: clocks{1: day}, earliest: unknown, latest: day},
		"half are ahead":            {nodes: 4, heard: clocks{1: day, 2: day, 3: 0, 4: 0}, latest: day},
		"a node that was removed":   {nodes: 3, heard: clocks{1: day, 2: 0, 4: day}, latest: day},
		"one ahead, one restarts":   {nodes: 3, heard: clocks{1: day, 2: 0}, gone: clocks{3: 0}, silence: time.Minute},
		"one ahead, one long gone":  {nodes: 3, heard: clocks{1: day, 2: 0}, gone: clocks{3: 0}, silence: 2 * memory, latest: day},
		"one behind, one restarts":  {nodes: 3, heard: clocks{1: -day, 2: 0}, gone: clocks{3: 0}, silence: time.Minute, earliest: -day},
		"a silent node was ahead":   {nodes: 3, heard: clocks{1: day, 2: 0}, gone: clocks{3: day}, silence: 2 * session, latest: day},
		"a heartbeat is late":       {nodes: 3, heard: clocks{1: day}, gone: clocks{2: 0, 3: 0}, silence: session},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPoll(session)
			for node, offset := range tt.gone {
				p.Hear(node, at(offset))
			}
			time.Sleep(tt.silence)
			for node, offset := range tt.heard {
				p.Hear(node, at(offset))
			}
			got, want := p.Span([]int32{1, 2, 3, 4, 5}[:tt.nodes]), spanAt(tt.earliest, tt.latest)
			if !got.Earliest.Equal(want.Earliest) || !got.Latest.Equal(want.Latest) {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		})
	}
}

func TestCluster(t *testing.T) {
	type answers = [][2]time.Duration
	const lag = -time.Millisecond
	for name, tt := range map[string]struct {
		answers            answers
		own                time.Duration // from after the answers
		now, reached, date time.Duration
	}{
		"before the first answer":    {own: day, now: day, reached: unknown, date: day},
		"an earlier release answers": {answers: answers{{unknown, unknown}}, reached: unknown},
		"no majority yet":            {answers: answers{{unknown, 0}}, own: day, reached: unknown},
		"no majority, and behind":    {answers: answers{{unknown, 0}}, own: -day, reached: unknown, date: -day},
		"a right clock":              {answers: answers{{lag, lag}}, reached: lag},
		"the clock steps forwards":   {answers: answers{{0, 0}}, own: day},
		"the clock steps back":       {answers: answers{{0, 0}}, own: -day},
		"the clock is a little slow": {answers: answers{{0, 0}}, own: -time.Second},
		"the majority is lost":       {answers: answers{{0, 0}, {unknown, day}}, own: day},
		"the majority is corrected":  {answers: answers{{day, day}, {0, 0}}},
		"the other of two is ahead":  {answers: answers{{0, day}}, now: day},
		"this one of two is behind":  {answers: answers{{-day, 0}}, own: -day, reached: -day, date: -day},
	} {
		synctest.Test(t, func(t *testing.T) {
			var own time.Duration
			c := New(func() time.Time { return at(own) })
			for _, a := range tt.answers {
				c.Learn(spanAt(a[0], a[1]))
			}
			own = tt.own
			time.Sleep(30 * day) // without a controller
			reached := at(tt.reached)
			if tt.reached == unknown {
				reached = time.Unix(0, 0)
			}
			if !c.Now().Equal(at(tt.now)) || !c.Reached().Equal(reached) || c.Known() == (tt.reached == unknown) {
				t.Errorf("%s: at %v, dates with %v and expires by %v", name, time.Now(), c.Now(), c.Reached())
			}
			if got := c.Date(at(-time.Hour)); !got.Equal(at(tt.date - time.Hour)) {
				t.Errorf("%s: at %v, an hour ago is %v", name, time.Now(), got)
			}
		})
	}
}

func TestNilTrustsTheMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *Cluster
		c.Learn(spanAt(day, day))
		if now := time.Now(); !c.Known() || !c.Now().Equal(now) || !c.Reached().Equal(now) {
			t.Errorf("at %v, dates with %v and expires by %v", now, c.Now(), c.Reached())
		}
	})
}
