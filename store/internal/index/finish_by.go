package index

import (
	"math"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// CheckTimer returns the timer of a job's check. It is for an instant, not for a duration, so no
// leader shortens it.
func CheckTimer(j *orrerypb.JobState) Key {
	at := j.Finish.AtNs
	if at == 0 {
		at = math.MaxInt64
	}
	return Key{
		Key:   records.Timers.Key(at, j.Uid, uint64(TimerFinishBy), 0),
		Value: records.Number(0) + records.Number(math.MaxInt64) + records.Number(j.Finish.N) + records.Number(0),
	}
}
