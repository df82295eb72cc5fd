package store

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/btree"
	"github.com/tidwall/buntdb"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
)

// kv is an ordered map of records on an in-memory BuntDB. It maintains a hash of the whole
// content, and can be scanned at a point in time while it changes (see cut).
//
// It is not safe for concurrent use: one actor owns it. BuntDB's own goroutine wakes once a
// second, finds nothing to expire or write, and changes nothing.
type kv struct {
	db   *buntdb.DB
	bare *btree.Map[string, string] // instead of db, see openBare
	sum  uint64                     // of snapshotfile.RecordHash over all records, modulo 2^64
	size sizes
	busy bool   // a transaction is open; a nested one would deadlock
	cuts []*cut // points in time that are being scanned

	views []*view // points in time that readings see
	shows *view   // instead of db: this is the kv of a reading

	past    pastHashes // values of sum
	ledgers []*ledger  // those that were asked for

	retired bool // closes with its last cut
}

// tx is one transaction. It is invalid after the function that received it returns.
type tx struct {
	kv   *kv
	bunt items
}

// openKV returns an empty map. Close it, or its goroutine leaks.
func openKV() (*kv, error) {
	db, err := buntdb.Open(":memory:")
	if err != nil {
		return nil, err
	}
	config := buntdb.Config{SyncPolicy: buntdb.Never, AutoShrinkDisabled: true}
	if err := db.SetConfig(config); err != nil {
		return nil, err
	}
	return &kv{db: db, size: newSizes()}, nil
}

// openBare returns an empty map without rollback: a panic in a transaction leaves it broken. It
// costs half as much and need not be closed.
func openBare() *kv { return &kv{bare: new(btree.Map[string, string]), size: newSizes()} }

func (k *kv) close() error {
	if k.bare != nil {
		return nil
	}
	return k.db.Close()
}

// retire closes the map once no cut or view of it is being read.
func (k *kv) retire() {
	k.retired = true
	if len(k.cuts)+len(k.views) == 0 {
		must(k.close())
	}
}

// update runs fn as one transaction. A panic in fn rolls everything back, including the hash,
// and propagates. fn must not open another transaction.
func (k *kv) update(fn func(t *tx)) {
	if k.bare != nil {
		k.withBare(fn)
		return
	}
	bunt, before, whole := k.begin(true), k.sum, false
	k.size.begin()
	defer func() {
		k.busy = false
		if !whole { // BuntDB's own Update would commit here
			k.sum, k.ledgers = before, nil
			k.size.rollback()
			must(bunt.Rollback())
		}
	}()
	fn(&tx{kv: k, bunt: items{bunt}})
	must(bunt.Commit())
	whole = true
}

// view runs fn as one read-only transaction.
func (k *kv) view(fn func(t *tx)) {
	if k.bare != nil || k.shows != nil {
		k.withBare(fn)
		return
	}
	bunt := k.begin(false)
	defer func() {
		k.busy = false
		must(bunt.Rollback())
	}()
	fn(&tx{kv: k, bunt: items{bunt}})
}

func (k *kv) withBare(fn func(t *tx)) {
	if k.busy {
		panic("store: transaction inside a transaction")
	}
	k.busy = true
	defer func() { k.busy = false }()
	fn(&tx{kv: k})
}

func (k *kv) begin(writable bool) *buntdb.Tx {
	if k.busy {
		panic("store: transaction inside a transaction")
	}
	bunt, err := k.db.Begin(writable)
	must(err)
	k.busy = true
	return bunt
}

// hash depends only on the content, not on the order of changes. It is part of the snapshot
// format. An empty map has 0.
func (k *kv) hash() uint64 { return k.sum }

// len is the number of all records.
func (k *kv) len() (n int) {
	for _, size := range k.size.of {
		n += size
	}
	return n
}

// count returns the number of records in a space, at no cost.
func (k *kv) count(space string) int {
	if i, ok := k.size.at[space]; ok {
		return k.size.of[i]
	}
	return 0
}

// sizes counts records by space: the key up to and including its first slash.
type sizes struct {
	at     map[string]int // position of each space in of
	of     []int
	before []int // of, when the transaction began
}

func newSizes() sizes { return sizes{at: make(map[string]int)} }

func (s *sizes) add(key string, n int) {
	space := spaceOf(key)
	i, ok := s.at[space]
	if !ok {
		i = len(s.of)
		s.at[space], s.of = i, append(s.of, 0)
	}
	s.of[i] += n
}

func (s *sizes) clone() sizes { return sizes{at: maps.Clone(s.at), of: slices.Clone(s.of)} }

func (s *sizes) begin() { s.before = append(s.before[:0], s.of...) }

func (s *sizes) rollback() {
	clear(s.of)
	copy(s.of, s.before)
}

// spaceOf returns a key up to and including its first slash.
func spaceOf(key string) string { return key[:strings.IndexByte(key, '/')+1] }

// get returns the value of key; ok is false if there is none.
func (t *tx) get(key string) (value string, ok bool) {
	if t.kv.shows != nil {
		return t.kv.shows.get(key)
	}
	if t.kv.bare != nil {
		return t.kv.bare.Get(key)
	}
	return t.bunt.get(key)
}

// put sets the value of key, which must not be "". Not for use in a scan.
func (t *tx) put(key, value string) {
	if key == "" {
		panic("store: record without a key")
	}
	former, had := t.set(key, value)
	if had {
		t.kv.sum -= snapshotfile.RecordHash(key, former)
		t.kv.enter(key, former, -1)
	} else {
		t.kv.size.add(key, 1)
	}
	t.kv.sum += snapshotfile.RecordHash(key, value)
	t.kv.enter(key, value, 1)
	t.kv.changed(key, former, had)
}

func (t *tx) set(key, value string) (former string, had bool) {
	if t.kv.bare != nil {
		return t.kv.bare.Set(key, value)
	}
	return t.bunt.set(key, value)
}

// del removes key if it exists. It must not be called during a scan.
func (t *tx) del(key string) {
	former, had := t.unset(key)
	if !had {
		return
	}
	t.kv.sum -= snapshotfile.RecordHash(key, former)
	t.kv.size.add(key, -1)
	t.kv.enter(key, former, -1)
	t.kv.changed(key, former, true)
}

func (t *tx) unset(key string) (former string, had bool) {
	if t.kv.bare != nil {
		return t.kv.bare.Delete(key)
	}
	return t.bunt.delete(key)
}

// changed passes the former value of a key to every cut and view.
func (k *kv) changed(key, former string, had bool) {
	for _, c := range k.cuts {
		c.preserve(key, former, had)
	}
	for _, v := range k.views {
		v.preserve(key, former, had)
	}
}

// scan calls fn for the records whose key has the prefix and is at least from, ascending, until
// fn returns false. fn may call get, but neither put nor del.
func (t *tx) scan(prefix, from string, fn func(key, value string) bool) {
	if t.kv.shows != nil {
		t.kv.shows.scan(prefix, from, false, fn)
		return
	}
	visit := func(key, value string) bool { return strings.HasPrefix(key, prefix) && fn(key, value) }
	if t.kv.bare != nil {
		t.kv.bare.Ascend(max(prefix, from), visit)
		return
	}
	t.bunt.ascend(max(prefix, from), visit)
}

// scanDown is scan in reverse: keys with the prefix up to and including upTo, descending. An
// empty upTo is the end of the prefix.
func (t *tx) scanDown(prefix, upTo string, fn func(key, value string) bool) {
	if t.kv.shows != nil {
		t.kv.shows.scan(prefix, upTo, true, fn)
		return
	}
	end := prefixEnd(prefix)
	if upTo != "" && (end == "" || upTo < end) {
		end = upTo
	}
	visit := func(key, value string) bool {
		if key == end && !strings.HasPrefix(key, prefix) {
			return true // the first key after the prefix
		}
		return strings.HasPrefix(key, prefix) && fn(key, value)
	}
	switch bare := t.kv.bare; {
	case bare != nil && end == "":
		bare.Reverse(visit)
	case bare != nil:
		bare.Descend(end, visit)
	default:
		t.bunt.descend(end, visit)
	}
}

// prefixEnd returns the smallest string greater than all with the prefix, or "" if there is
// none.
func prefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}

// must panics on errors that only a bug in this package can cause: an in-memory BuntDB has no
// others.
func must(err error) {
	if err != nil {
		panic("store: " + err.Error())
	}
}
