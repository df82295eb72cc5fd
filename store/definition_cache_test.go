package store

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestTheCacheGrowsForJobsThatRunInTurns(t *testing.T) {
	var v versionCache
	round := func(jobs uint64) (misses int) {
		for uid := range jobs {
			if v.get(uid, 1) == nil {
				v.put(&Definition{Record: &orrerypb.JobRecord{Uid: uid, Version: 1}})
				misses++
			}
		}
		return misses
	}
	round(2 * versionsCached)
	if len(v.dial) != versionsCached {
		t.Errorf("it has %d versions that were needed once", len(v.dial))
	}
	round(2 * versionsCached)
	if misses := round(2 * versionsCached); misses > 0 {
		t.Errorf("%d misses in the third round", misses)
	}
	for range 10 {
		round(maxVersionsCached + versionsCached)
	}
	if len(v.dial) != maxVersionsCached || len(v.evicted) > maxVersionsCached {
		t.Errorf("it has %d versions, and remembers %d", len(v.dial), len(v.evicted))
	}
}
