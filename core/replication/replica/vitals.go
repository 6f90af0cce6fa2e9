package replica

import (
	"time"

	"github.com/quorate/quorate/core/cluster/grayfailure"
)

// Vitals judges this broker and its links. *grayfailure.Monitor implements it. No method blocks.
type Vitals interface {
	// Reaches reports whether the link to another broker works.
	Reaches(broker int32) bool
	// Recovered reports whether a sidelined broker works again.
	Recovered(broker int32) bool
	// Status says whether this broker has lost the cluster, or is sidelined.
	Status() grayfailure.Status
	// Watch has a job judged by the age of its oldest unfinished step, until stop is called.
	Watch(name string, age func() time.Duration) (stop func())
}

// UseVitals lets leaders drop followers that have gone silent, and has the manager's loops watched. Call it before Run
// and before the first image.
func (m *Manager) UseVitals(v Vitals) { m.vitals = v }

// unwatched is the Vitals of a broker whose links always work.
type unwatched struct{}

func (unwatched) Reaches(int32) bool                        { return true }
func (unwatched) Recovered(int32) bool                      { return false }
func (unwatched) Status() grayfailure.Status                { return grayfailure.Status{} }
func (unwatched) Watch(string, func() time.Duration) func() { return func() {} }
