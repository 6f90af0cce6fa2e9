package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/ops/backup/repository"
)

func TestAlert(t *testing.T) {
	const stopped, broken = "not within --max-age", "cannot be restored"
	now := time.Now()
	for points, want := range map[string][]string{ // one each hour, up to half an hour ago
		"good good":                 nil,
		"good none none":            {stopped},
		"unreadable good":           nil,
		"unreadable good none none": {stopped},
		"damaged good":              nil,
		"good damaged":              {broken},
		"good unreadable":           {broken},
		"good none unreadable":      {stopped, broken},
		"good partial partial":      {stopped},
		"archived good good":        {"has archived"},
		"good gap":                  {"has gaps", "orders-0"},
		"gap good":                  {"has gaps", "orders-0"},
		"gap good good":             nil,
	} {
		var r repository.Report
		words := strings.Fields(points)
		for i, word := range words {
			p := &repository.Summary{Complete: word != "partial", Time: now.Add(time.Duration(i-len(words))*time.Hour + 30*time.Minute)}
			switch word {
			case "none":
				continue
			case "unreadable":
				p.Damaged, p.Time = true, time.Time{}
			case "damaged", "archived":
				p.Damaged, p.Archived = true, word == "archived"
			case "gap":
				p.Gaps = []repository.Gap{{Topic: "orders"}}
			}
			r.Points = append(r.Points, p)
		}
		err := alert(r, 2*time.Hour, now)
		lines := strings.Split(fmt.Sprint(err), "\n")
		for i, text := range want {
			if len(lines) != len(want) || !strings.Contains(lines[i], text) {
				t.Errorf("%s: got %v, want %q", points, err, want)
			}
		}
		if err != nil && want == nil {
			t.Errorf("%s: got %v", points, err)
		}
	}
}
