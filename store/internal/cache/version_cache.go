package cache

import "github.com/orrery-scheduler/orrery/store/internal/defs"

// The capacity of a VersionCache. A decoded version takes about 2.5 kB.
const (
	// versionsCached is enough for all jobs due in the same minute on a large cluster.
	versionsCached = 4096

	// maxVersionsCached is the size to which the cache grows if versions are needed again soon after their eviction.
	// Jobs come due in a repeating order, so a cache that is slightly too small would evict each version just before
	// its next use.
	maxVersionsCached = 4 * versionsCached
)

// VersionCache caches decoded versions of jobs. It evicts with the clock (second chance) algorithm: a hand sweeps over
// the entries, and spares each entry that was used since the last sweep. The cache only affects performance.
type VersionCache struct {
	at      map[[2]uint64]int  // the position in dial, by uid and version
	dial    []cached           // the entries, as a ring
	hand    int                // the position in dial of the next candidate for eviction
	evicted map[[2]uint64]bool // the versions that were evicted recently
}

// cached is one entry of a VersionCache.
type cached struct {
	id   [2]uint64 // uid and version
	def  *defs.Definition
	used bool // Get has returned the entry since the hand last passed
}

// Get returns a version of a job, or nil if that version is not cached.
func (v *VersionCache) Get(uid, version uint64) *defs.Definition {
	i, ok := v.at[[2]uint64{uid, version}]
	if !ok {
		return nil
	}
	v.dial[i].used = true
	return v.dial[i].def
}

// Put adds a version that is not cached yet. If the cache is full, Put evicts another version.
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

// Replace swaps a cached version for another form of the same version, such as one with a parsed schedule. The version
// must be in the cache.
func (v *VersionCache) Replace(def *defs.Definition) {
	v.dial[v.at[[2]uint64{def.Record.Uid, def.Record.Version}]].def = def
}

// Drop removes a version from the cache, if it is there. Call Drop when the version's record is deleted.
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

// Clear empties the cache.
func (v *VersionCache) Clear() { *v = VersionCache{} }
