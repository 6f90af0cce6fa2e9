package loglet

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Vitals judges this broker and its links. *grayfailure.Monitor implements it. No method blocks.
type Vitals interface {
	// Check returns why this broker should not lead, or nil.
	Check(ctx context.Context) error
	// Reaches reports whether the link to another broker works.
	Reaches(broker int32) bool
	// Verdict returns the latest verdict on all brokers.
	Verdict() *grayfailure.Verdict
	// Longest returns the longest recent step of a watched job.
	Longest(job string) time.Duration
	// Watch has a job judged by the age of its oldest unfinished step, until stop is called.
	Watch(name string, age func() time.Duration) (stop func())
}

// UseVitals makes this broker's leaders step down when it is ill. Call it before the first image.
func (s *Set) UseVitals(v Vitals) { s.vitals = v }

// unwatched is the Vitals of a broker that is always well.
type unwatched struct{}

func (unwatched) Check(context.Context) error               { return nil }
func (unwatched) Reaches(int32) bool                        { return true }
func (unwatched) Verdict() *grayfailure.Verdict             { return &grayfailure.Verdict{} }
func (unwatched) Longest(string) time.Duration              { return 0 }
func (unwatched) Watch(string, func() time.Duration) func() { return func() {} }

// well reports whether a broker is up, and the controller has not sidelined it.
func well(img *metadata.Image, id int32) bool {
	b, _ := img.Broker(id)
	return up(img, id) && b.Sidelined == ""
}
