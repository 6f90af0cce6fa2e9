package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

func delayRecord(value string) metadata.Record {
	return metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: settings.FeatureLevelDelay, Value: &value}
}

func TestBrokerConsentsAfterItsDelay(t *testing.T) {
	for name, tt := range map[string]struct {
		file       string
		cluster    []metadata.Record
		registered time.Duration
		want       bool
	}{
		"within the hour":            {registered: time.Hour - time.Second},
		"after an hour":              {registered: time.Hour, want: true},
		"a longer delay":             {file: "86400000", registered: 23 * time.Hour},
		"the longest delay":          {file: "9223372036854775807", registered: time.Hour},
		"held by the file":           {file: "-1", registered: 1000 * time.Hour},
		"held for the whole cluster": {cluster: []metadata.Record{delayRecord("-1")}, registered: 1000 * time.Hour},
		"no delay":                   {file: "-1", cluster: []metadata.Record{delayRecord("0")}, want: true},
	} {
		static := metadata.Static{}
		if tt.file != "" {
			static[settings.FeatureLevelDelay] = tt.file
		}
		if got := delayHasPassed(image(t, tt.cluster...).BrokerConfig(1, static), tt.registered); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestLevelRisesWhenEveryBrokerConsents(t *testing.T) {
	const previous = latest - 1
	stopping := metadata.BrokerChangeRecord{ID: 2, Epoch: 2, InControlledShutdown: new(true)}
	for name, tt := range map[string]struct {
		second int16 // the consent of broker 2, or 0 if it is silent
		hungUp bool
		then   []metadata.Record
		want   int16
	}{
		"all consent":          {second: latest, want: latest},
		"a newer release":      {second: latest + 1, want: latest},
		"one is not ready":     {second: previous, want: previous},
		"one is silent":        {want: previous},
		"one has died":         {second: latest, hungUp: true, want: previous},
		"one is down":          {second: latest, then: []metadata.Record{fence(2)}, want: previous},
		"one is stopping":      {second: latest, then: []metadata.Record{stopping}, want: previous},
		"one has restarted":    {second: latest, then: []metadata.Record{metadata.RegisterBrokerRecord{ID: 2, Epoch: 3}}, want: previous},
		"a hold has just come": {second: latest, then: []metadata.Record{delayRecord("-1")}, want: previous},
	} {
		img := imageAt(t, previous, append(brokerRecords(2), tt.then...)...)
		term := testRound(img).t
		for id, level := range map[int32]int16{1: latest + 1, 2: tt.second} {
			if level > 0 {
				beat := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: int64(id)}
				setConsent(beat, level)
				term.live.noteConsent(beat)
			}
		}
		if tt.hungUp {
			term.live.suspect(2)
		}
		if got := term.agreedLevel(img); got != tt.want {
			t.Errorf("%s: got level %d, want %d", name, got, tt.want)
		}
	}
}
