package disk

import (
	"crypto/rand"
	"encoding/json"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/lineage"
)

// home is the stay of a directory in one place. It is stored as JSON.
type home struct {
	ID      string        `json:"id"`
	Place   lineage.Place `json:"place"`            // at the latest start
	Foreign []uint64      `json:"foreign,omitzero"` // the latest incarnations before the lineage, ascending

	// Moved is set until the member has had a lease in a new home. Until then, each start begins a new lineage: a copy
	// that is refused every second would otherwise collect the number of the original's next incarnation.
	Moved bool `json:"moved,omitzero"`
}

// readHome returns the stored home. A directory without one stays where it is found.
func readHome(db *bbolt.DB) home {
	h := home{ID: rand.Text()}
	_ = db.View(func(tx *bbolt.Tx) error { // fails if there is none
		b := tx.Bucket([]byte(memberBucket))
		if b == nil {
			return nil
		}
		return json.Unmarshal(b.Get([]byte(homeKey)), &h)
	})
	return h
}

// Spread makes later incarnations differ from those of the directory's copies. They then run ahead of the clock, so it
// is only for members that start over when they lose the directory. Call it before [Dir.Incarnation].
func (d *Dir) Spread() { d.spread = true }

// Displaced says why the directory must have been copied or moved since the last incarnation, or returns "".
func (d *Dir) Displaced() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return lineage.Change(d.home.Place, d.place)
}

// Rehome is [Dir.Incarnation] for a directory that was copied or moved: the new incarnation begins a new lineage.
func (d *Dir) Rehome(now time.Time) (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.follow(home{ID: rand.Text(), Foreign: d.home.Foreign, Moved: true}, d.lineage, now)
}

// Settle records that the cluster has accepted the current incarnation. It writes at most once.
func (d *Dir) Settle() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.home.Moved {
		return nil
	}
	d.home.Moved = false
	return writeLineage(d.db, d.home, d.lineage)
}

// IsForeign reports whether an incarnation is from before the directory came here.
func (d *Dir) IsForeign(incarnation uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.home.Foreign) > 0 && incarnation <= slices.Max(d.home.Foreign)
}

// Origin describes the directory to the servers. Call it after [Dir.Incarnation].
func (d *Dir) Origin() lineage.Origin {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := latest(slices.Concat(d.home.Foreign, d.lineage)) // so it has no gap
	return lineage.Origin{
		Home:    d.home.ID,
		Earlier: all[:len(all)-1],
		Moved:   d.home.Moved,
		Boot:    d.place.Boot(),
		Uptime:  system.Boot(),
	}
}
