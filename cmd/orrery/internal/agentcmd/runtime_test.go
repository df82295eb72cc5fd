package agentcmd

import (
	"testing"
	"time"
)

func TestTheCollectorGetsRoomOnlyWhileItIsBusy(t *testing.T) {
	const ms, mb = time.Millisecond, 1 << 20
	for name, c := range map[string]struct {
		before pace
		took   time.Duration
		live   float64
		want   pace
	}{
		"a burst with a small heap":  {pace{100, 0}, 0, 8 * mb, pace{200, 0}},
		"a burst up to its bound":    {pace{200, 0}, ms, 16 * mb, pace{150, ms}},
		"a burst with a larger heap": {pace{100, 0}, ms, 32 * mb, pace{100, ms}},
		"sustained load": {pace{200, sustainedLoad}, 1600 * ms, 16 * mb,
			pace{250, sustainedLoad + 1600*ms}},
		"sustained load, at its bound": {pace{400, sustainedLoad}, ms, 16 * mb, pace{400, sustainedLoad + ms}},
		"idle again":                   {pace{400, time.Hour}, 2 * time.Minute, 16 * mb, pace{100, 0}},
		"a full history":               {pace{100, sustainedLoad}, ms, 100 * mb, pace{64, sustainedLoad + ms}},
		"a large state":                {pace{100, sustainedLoad}, ms, 600 * mb, pace{50, sustainedLoad + ms}},
		"a huge state":                 {pace{100, 0}, time.Minute, 4000 * mb, pace{minPercent, 0}},
	} {
		if got := c.before.next(c.took, c.live); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
