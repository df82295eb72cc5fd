// Package disk models a machine's disk as an ordered store of small records by key. Records are durable once a sync
// has returned. A power loss drops unsynced records and may tear the one being written. The disk can be slow, full or
// broken. Its only clock is the host's timers.
//
// As the contract of store.Disk allows, a sync may take any time or fail. After a failure each record has the old or
// the new value, and may appear to have the new one until the power fails. The disk may also keep more than it has
// confirmed.
//
// It never loses a record that it reported as durable, and never returns anything for a
// key except a value that was written there, or nothing.
package disk

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
)

// Host provides the timers of the machine, which continue while the agent is down.
type Host interface {
	After(d time.Duration, f func()) (stop func())
}

// Record sets the value of a key, or deletes it.
type Record struct {
	Key    string
	Value  []byte
	Delete bool
}

// Config is the speed and reliability of a disk. The zero value is instant and never fails
// by itself.
type Config struct {
	Sync     netsim.Range // how long a sync takes
	SlowPPM  uint32       // probability in parts per million that a sync takes Slow instead
	Slow     netsim.Range
	FailPPM  uint32 // probability in parts per million that a sync fails
	RotPPM   uint32 // probability in parts per million that a record is corrupt when it is read
	FailNext bool   // the next sync fails, regardless of FailPPM
	Full     bool   // every sync fails and leaves the old records
	Hangs    bool   // no sync ends while this is set
	Lies     bool   // records reported as durable are only in memory, which no real disk does
}

// DefaultConfig returns an SSD of a cloud machine: a sync takes a millisecond, except that
// one in a thousand is slowed down by other load. It never fails by itself.
func DefaultConfig() Config {
	return Config{
		Sync:    netsim.Range{Lo: 200 * time.Microsecond, Hi: 2 * time.Millisecond},
		SlowPPM: 1_000,
		Slow:    netsim.Range{Lo: 20 * time.Millisecond, Hi: 50 * time.Millisecond},
	}
}

func (c Config) check() {
	for _, r := range []netsim.Range{c.Sync, c.Slow} {
		if r.Lo < 0 || r.Hi < r.Lo {
			panic(fmt.Sprintf("disk: latency %v..%v: want 0 <= lo <= hi", r.Lo, r.Hi))
		}
	}
}

// Errors of failed syncs, with Linux's messages. They appear in traces.
const (
	errBroken = "input/output error"
	errFull   = "no space left on device"
)

// write is the batch of one call of Write.
type write struct {
	records []Record
	done    func(err string)
}

// Disk is the disk of one machine. Use New to create one.
type Disk struct {
	host   Host
	chance *rand.Rand
	config Config

	synced  map[string][]byte // survives a power loss
	cached  map[string]Record // left only in memory by a failed sync; lost with the power
	syncing []write           // being synced together
	waiting []write           // written during a sync
	stop    func()            // cancels the running sync
	stalled bool              // the running sync would have ended, but the disk hangs
	during  func()            // called during the next sync; may be nil
}

// New returns an empty disk. It panics if config is invalid.
func New(host Host, chance *rand.Rand, config Config) *Disk {
	config.check()
	return &Disk{host: host, chance: chance, config: config, synced: map[string][]byte{}, cached: map[string]Record{}}
}

// Configure changes the speed and reliability of the disk. A running sync keeps its
// duration. It panics if config is invalid.
func (d *Disk) Configure(config Config) {
	config.check()
	d.config = config
	if d.stalled && !config.Hangs {
		d.stalled = false
		d.stop = d.host.After(0, d.finish)
	}
}

// Write writes records. When done("") is called, all of them are durable, in order. Any
// other text means that the sync failed, and each record then has the old or the new
// value. Records written during a sync go together into the next one. Calls of done are in
// the order of the calls of Write, and never from within one. Values are copied.
func (d *Disk) Write(records []Record, done func(err string)) {
	own := slices.Clone(records)
	for i := range own {
		own[i].Value = bytes.Clone(own[i].Value)
	}
	d.waiting = append(d.waiting, write{own, done})
	if d.stop == nil {
		d.sync()
	}
}

func (d *Disk) sync() {
	d.syncing = d.waiting
	d.waiting = nil
	took := netsim.Between(d.chance, d.config.Sync.Lo, d.config.Sync.Hi)
	slow := netsim.Between(d.chance, d.config.Slow.Lo, d.config.Slow.Hi)
	if netsim.PPM(d.chance, d.config.SlowPPM) {
		took = slow
	}
	d.stop = d.host.After(took, d.finish)
	if d.during != nil {
		d.host.After(took/2, d.during)
		d.during = nil
	}
}

// DuringNextSync calls f halfway through the next sync, the worst time for a power loss. A
// later call replaces one that has not happened yet.
func (d *Disk) DuringNextSync(f func()) { d.during = f }

// finish ends a sync. It starts the next one before it calls any done, so that records
// written by done have to wait.
func (d *Disk) finish() {
	if d.config.Hangs {
		d.stalled = true
		return
	}
	finished := d.syncing
	d.syncing = nil
	d.stop = nil
	failure := ""
	switch broken := netsim.PPM(d.chance, d.config.FailPPM); {
	case d.config.Full:
		failure = errFull
	case broken, d.config.FailNext:
		failure = errBroken
	}
	d.config.FailNext = false
	for _, w := range finished {
		for _, r := range w.records {
			d.settle(r, failure)
		}
	}
	if len(d.waiting) > 0 {
		d.sync()
	}
	for _, w := range finished {
		w.done(failure)
	}
}

// settle decides the result of a sync for one record. If the sync failed, the record may be on the disk, visible only
// in memory until the power fails, or gone.
func (d *Disk) settle(r Record, failure string) {
	durable, visible := failure == "" && !d.config.Lies, d.config.Lies
	if failure == errBroken {
		durable, visible = netsim.PPM(d.chance, netsim.Million/2), netsim.PPM(d.chance, netsim.Million/2)
	}
	switch {
	case durable:
		delete(d.cached, r.Key)
		put(d.synced, r)
	case visible:
		d.cached[r.Key] = r
	}
}

func put(into map[string][]byte, r Record) {
	if r.Delete {
		delete(into, r.Key)
	} else {
		into[r.Key] = r.Value
	}
}

// Records returns, sorted by key, the records with the given prefix as a newly started process finds them: synced or
// not, because the machine is still up. It is slow, and meant for boots.
func (d *Disk) Records(prefix string) []Record {
	found := map[string][]byte{}
	add := func(r Record) {
		if strings.HasPrefix(r.Key, prefix) {
			put(found, r)
		}
	}
	for key, value := range d.synced {
		add(Record{Key: key, Value: value})
	}
	for _, r := range d.cached { // one per key, so order does not matter
		add(r)
	}
	for _, r := range d.pending() {
		add(r)
	}
	records := make([]Record, 0, len(found))
	for key, value := range found {
		records = append(records, Record{Key: key, Value: bytes.Clone(value)})
	}
	slices.SortFunc(records, func(a, b Record) int { return cmp.Compare(a.Key, b.Key) })
	return records
}

// Rotten reports whether a process that reads all records finds one with a bad checksum, and returns its key.
func (d *Disk) Rotten() (key string, found bool) {
	if d.config.RotPPM == 0 {
		return "", false
	}
	for _, key := range slices.Sorted(maps.Keys(d.synced)) {
		if netsim.PPM(d.chance, d.config.RotPPM) {
			return key, true
		}
	}
	return "", false
}

// Len returns the number of records on the disk or being written.
func (d *Disk) Len() int { return len(d.synced) + len(d.cached) + len(d.syncing) + len(d.waiting) }

// pending returns the unconfirmed records, in order.
func (d *Disk) pending() []Record {
	var all []Record
	for _, w := range slices.Concat(d.syncing, d.waiting) {
		all = append(all, w.records...)
	}
	return all
}

// PowerLoss cuts the power. A random prefix of the unconfirmed records is on the disk. The next record may be torn; a
// checksum detects that, and its key keeps the old value, because a store does not overwrite in place. Records
// visible only in memory are gone. No done function is called.
func (d *Disk) PowerLoss() {
	d.stalled = false
	pending := d.pending()
	for _, r := range pending[:netsim.Below(d.chance, uint64(len(pending)+1))] {
		put(d.synced, r)
	}
	if d.stop != nil {
		d.stop()
	}
	d.syncing = nil
	d.waiting = nil
	d.stop = nil
	clear(d.cached)
}
