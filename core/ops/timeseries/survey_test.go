package timeseries

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRecentSurveyIsReusedForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &History{}
		// ask offers a new result as the survey in progress, and reports whether RecentSurvey has taken it.
		ask := func() bool {
			offered := &Survey{}
			done := h.surveys.DoChan("", func() (any, error) {
				time.Sleep(time.Millisecond)
				return offered, nil
			})
			got, err := h.RecentSurvey(t.Context())
			<-done
			if err != nil || got == nil {
				t.Fatalf("got %v, %v", got, err)
			}
			return got == offered
		}
		for i, want := range []bool{true, false, true, false} {
			if got := ask(); got != want {
				t.Errorf("call %d waits for a new survey: %v", i, got)
			}
			time.Sleep(surveyLife * 2 / 3)
		}
	})
}
