package status

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/adminclient/switchstatus"
)

// Register exports the metrics of the running backends, and the state of a switch.
func (v Log) Register(reg prometheus.Registerer) {
	reg.MustRegister(consensusMetrics{v.Running}, FailingLogs(v.Logs))
	gauge := func(name, help string, value func(switchstatus.Overview) float64) {
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			return value(v.Overview(nil))
		}))
	}
	gauge("quorate_switch_generation", "The generation of the metadata log: 0 at first, and higher after each switch of backends.",
		func(o switchstatus.Overview) float64 { return float64(o.Generation) })
	gauge("quorate_switch_step", "The running step of a switch of backends, from 1 to 6; 0 if none is running.",
		func(o switchstatus.Overview) float64 { return float64(o.Switch.StepNumber()) })
	gauge("quorate_switch_wishes", "Members of the metadata log whose config file names another backend.",
		func(o switchstatus.Overview) float64 { return float64(len(o.Switch.Wishes)) })
	gauge("quorate_switch_failed_attempts", "Attempts to switch backends that were given up since the last switch.",
		func(o switchstatus.Overview) float64 { return float64(o.Switch.Failures) })
}
