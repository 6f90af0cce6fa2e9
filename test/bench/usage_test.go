package main

import (
	"encoding/json"
	"testing"
	"time"
)

func TestBottleneck(t *testing.T) {
	for want, u := range map[string]usage{
		"CPU (CPU 95 %, disk 20 %)":     {busy: 95, ioWait: 5, written: 100e6, dirty: 900e6},
		"disk (CPU 50 %, disk 90 %)":    {busy: 50, idle: 50, written: 450e6},
		"disk (CPU 50 %, disk 20 %)":    {busy: 50, ioWait: 40, idle: 10, written: 100e6},
		"both (CPU 90 %, disk 90 %)":    {busy: 90, idle: 10, written: 450e6},
		"neither (CPU 50 %, disk 20 %)": {busy: 50, idle: 50, written: 100e6},
	} {
		o := outcome{
			usage: u,
			Took:  time.Second,
		}
		if got := bottleneck([]outcome{o}, 500); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWrittenBytesIncludeDirtyPages(t *testing.T) {
	o := outcome{
		valueBytes: 100, replicas: 3, usage: usage{written: 4000, dirty: 2000},
		Records: 10,
	}
	if got := o.writtenPerByte(); got != 2 {
		t.Errorf("got %v, want 2", got)
	}
}

func TestEventsAreJSONOfOneSize(t *testing.T) {
	for _, event := range jsonEvents()[:1000] {
		if len(event) != recordBytes || !json.Valid(event) {
			t.Fatalf("%d bytes: %s", len(event), event)
		}
	}
}
