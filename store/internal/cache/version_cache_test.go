package cache

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

func TestTheCacheGrowsForJobsThatRunInTurns(t *testing.T) {
	var v VersionCache
	round := func(jobs uint64) (misses int) {
		for uid := range jobs {
			if v.Get(uid, 1) == nil {
				v.Put(&defs.Definition{Record: &orrerypb.JobRecord{Uid: uid, Version: 1}})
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

// The cache of versions affects only performance.
func TestVersionCacheIsBounded(t *testing.T) {
	var v VersionCache
	for uid := uint64(1); uid <= 3*versionsCached; uid++ {
		v.Put(defs.Decode(&orrerypb.JobRecord{Uid: uid, Version: 1, Job: &orrerypb.Job{}}, schedule.CompatDefault))
		if v.Get(1, 1) == nil {
			t.Fatalf("a version that is asked for all the time was given up for uid %d", uid)
		}
		if uid%3 == 0 {
			v.Drop(uid, 1)
			if v.Get(uid, 1) != nil {
				t.Fatalf("uid %d was dropped and is there", uid)
			}
		}
		if len(v.dial) > versionsCached || len(v.at) != len(v.dial) {
			t.Fatalf("%d versions on the dial, %d in the table", len(v.dial), len(v.at))
		}
	}
	for id, i := range v.at {
		if v.dial[i].id != id || v.dial[i].def.Record.Uid != id[0] {
			t.Fatalf("the table has %v where the dial has %v", id, v.dial[i].id)
		}
	}
}
