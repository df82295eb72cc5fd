package cache

import "github.com/orrery-scheduler/orrery/store/internal/defs"

// A decoded version takes about 2.5 kB.
const (
	// versionsCached is enough for all jobs due in the same minute on a large cluster.
	versionsCached = 4096

	// maxVersionsCached is the size to which the cache grows if versions are needed again soon after their eviction.
	// Jobs run in turns, so a cache that is slightly too small would never hit.
	maxVersionsCached = 4 * versionsCached
)

// VersionCache caches decoded versions of jobs with the clock algorithm: versions used since the
// last pass are spared once. It only affects performance.
type VersionCache struct {
	at      map[[2]uint64]int // uid, version → position in dial
	dial    []cached
	hand    int
	evicted map[[2]uint64]bool // recently
}

type cached struct {
	id   [2]uint64
	def  *defs.Definition
	used bool
}

func (v *VersionCache) Get(uid, version uint64) *defs.Definition {
	i, ok := v.at[[2]uint64{uid, version}]
	if !ok {
		return nil
	}
	v.dial[i].used = true
	return v.dial[i].def
}

func (v *VersionCache) Put(def *defs.Definition) {
	id := [2]uint64{def.Record.Uid, def.Record.Version}
	if v.at == nil {
		v.at = make(map[[2]uint64]int)
	}
	if len(v.dial) < versionsCached || (v.evicted[id] && len(v.dial) < maxVersionsCached) {
		v.at[id] = len(v.dial)
		v.dial = append(v.dial, cached{id: id, def: def})
		return
	}
	for v.dial[v.hand].used {
		v.dial[v.hand].used = false
		v.hand = (v.hand + 1) % len(v.dial)
	}
	if v.evicted == nil || len(v.evicted) == maxVersionsCached {
		v.evicted = make(map[[2]uint64]bool)
	}
	v.evicted[v.dial[v.hand].id] = true
	delete(v.at, v.dial[v.hand].id)
	v.dial[v.hand] = cached{id: id, def: def}
	v.at[id] = v.hand
	v.hand = (v.hand + 1) % len(v.dial)
}

// Drop removes a version that the state no longer keeps.
func (v *VersionCache) Drop(uid, version uint64) {
	i, ok := v.at[[2]uint64{uid, version}]
	if !ok {
		return
	}
	delete(v.at, v.dial[i].id)
	last := len(v.dial) - 1
	if i != last {
		v.dial[i] = v.dial[last]
		v.at[v.dial[i].id] = i
	}
	v.dial = v.dial[:last]
	v.hand = min(v.hand, max(last-1, 0))
}

func (v *VersionCache) Clear() { *v = VersionCache{} }

// Replace stores another form of a version that is in the cache, such as one with a parsed schedule.
func (v *VersionCache) Replace(def *defs.Definition) {
	v.dial[v.at[[2]uint64{def.Record.Uid, def.Record.Version}]].def = def
}
