package starts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// makesUp reports whether a decision that skips due times has a later execution that makes up
// for them.
func makesUp(j *txn.Job, d *orrerypb.Decision) bool {
	return j.Def.Job.Misfire == orrery.MisfireOnce && len(d.Fires) > 0 && d.Fires[0].CatchUp
}
