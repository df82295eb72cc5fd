package forecast

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MaskForecast hides the foreign jobs in a forecast.
func MaskForecast(q txn.Query, f *orrerypb.Forecast) {
	if q.SeesAll() {
		return
	}
	hidden := func(name string) bool { _, ok := q.Lookup(name); return !ok }
	f.Steps = slices.DeleteFunc(f.Steps, func(step *orrerypb.ForecastStep) bool { return hidden(step.Job) })
	f.Unmeasured = slices.DeleteFunc(f.Unmeasured, hidden)
	for i, name := range f.Path {
		if uid, _ := load.UID(q.KV, name); q.HidesJob(uid) {
			f.Path[i] = answers.ForeignJob(q.State.JobIndex.ScopeOf(uid))
		}
	}
}
