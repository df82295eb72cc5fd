package store

import (
	"math"
	"slices"
	"strings"

	"github.com/tidwall/btree"
)

// A ledger says how much of a table each owner has, and which of its rows is the oldest. It is derived from the
// records: built when it is first asked for, or in steps as its table nears a limit, and from then on updated with every
// write. So a cluster that stays far from its limits pays nothing, and neither snapshots nor the state's hash contain ledgers.
type ledger struct {
	table    *table
	accounts map[string]*account // by owner; none is empty
	missing  string              // the keys from this one on are not entered yet; "": it is complete

	// ranks has, by scope, the number of each owner's rows followed by its name. Only routineTable has them.
	ranks map[string]*btree.Set[string]
}

// A table is some of the records in a key space.
type table struct {
	space string
	read  func(key, value string) (r row, belongs bool)
}

// row is what a ledger knows of a record.
type row struct {
	owner string
	size  int64  // in the unit of the table's limit
	age   string // unique, and older rows sort first; "": the table needs no order
}

// account is one owner's part of a table.
type account struct {
	rows, size int64
	byAge      btree.Set[string]
}

// ledger returns the complete ledger of a table. It is invalid after the transaction. A [Reading] gets the current one,
// which is only valid until it spends work.
func (t *tx) ledger(of *table) *ledger {
	if v := t.kv.shows; v != nil {
		t = v.t
	}
	l := t.kv.ledgerOf(of)
	l.build(t, math.MaxInt)
	return l
}

// ledgerOf returns the ledger of a table, which may be incomplete.
func (k *kv) ledgerOf(of *table) *ledger {
	if i := slices.IndexFunc(k.ledgers, func(l *ledger) bool { return l.table == of }); i >= 0 {
		return k.ledgers[i]
	}
	l := newLedger(of)
	k.ledgers = append(k.ledgers, l)
	return l
}

func newLedger(of *table) *ledger {
	l := &ledger{table: of, accounts: map[string]*account{}, missing: of.space}
	if of == routineTable {
		l.ranks = map[string]*btree.Set[string]{}
	}
	return l
}

// freshLedger returns a ledger that is built from the records, and not updated.
func freshLedger(t *tx, of *table) *ledger {
	l := newLedger(of)
	l.build(t, math.MaxInt)
	return l
}

// build enters up to limit of the missing records, and returns how many.
func (l *ledger) build(t *tx, limit int) (entered int) {
	from := l.missing
	if from == "" {
		return 0
	}
	l.missing = ""
	t.scan(l.table.space, from, func(key, value string) bool {
		if entered == limit {
			l.missing = key
			return false
		}
		l.enter(key, value, 1)
		entered++
		return true
	})
	return entered
}

// ledgerStep is how many records each entry adds to the ledgers that are being prepared: half a millisecond's work. A
// ledger is complete in time unless the entries add more than 64 records each, on average.
const ledgerStep = 256

// prepareLedgers enters up to limit records into the ledgers of the large tables that are three quarters full. To build
// one only when its table is full would stop the schedule for seconds.
func (s *State) prepareLedgers(limit int) {
	prepare := func(of *table, used, full int64) {
		if s.noHistory || used < full-full/4 || s.kv.count(of.space) < ledgerStep {
			return
		}
		if l := s.kv.ledgerOf(of); l.missing != "" {
			s.kv.view(func(t *tx) { limit -= l.build(t, limit) })
		}
	}
	config, bookings := s.Config(), int64(s.kv.count(bookingSpace))
	prepare(routineTable, s.meta.HistoryBytes, config.HistoryMaxBytes)
	prepare(waitingTable, bookings, ifElse(s.hasTeams(), 0, int64(s.maxBookings)/2)) // quotas and status ask early
	if s.hasTeams() {
		prepare(historyTable, s.meta.HistoryBytes, config.HistoryMaxBytes)
		prepare(requestTable, int64(s.meta.Requests), int64(config.RequestsKept))
		prepare(auditTable, int64(s.kv.count(auditSpace)), auditKept)
		prepare(doneTable, bookings, int64(s.maxBookings))
	}
}

// enter adds a record to the ledgers, or with a sign of -1 removes it.
func (k *kv) enter(key, value string, sign int64) {
	for _, l := range k.ledgers {
		if strings.HasPrefix(key, l.table.space) && (l.missing == "" || key < l.missing) {
			l.enter(key, value, sign)
		}
	}
}

func (l *ledger) enter(key, value string, sign int64) {
	r, belongs := l.table.read(key, value)
	if !belongs {
		return
	}
	a := l.accounts[r.owner]
	if a == nil {
		a = new(account)
		l.accounts[r.owner] = a
	}
	if l.ranks != nil {
		l.rerank(r.owner, a.rows, a.rows+sign)
	}
	a.rows, a.size = a.rows+sign, a.size+sign*r.size
	switch {
	case a.rows == 0:
		delete(l.accounts, r.owner)
	case sign < 0:
		a.byAge.Delete(r.age)
	case r.age != "":
		a.byAge.Insert(r.age)
	}
}

// rerank moves an owner whose number of rows has changed.
func (l *ledger) rerank(owner string, from, to int64) {
	scope := owner[len(number(0)):]
	if l.ranks[scope] == nil {
		l.ranks[scope] = new(btree.Set[string])
	}
	rank := l.ranks[scope]
	if rank.Delete(number(uint64(from)) + owner); to > 0 {
		rank.Insert(number(uint64(to)) + owner)
	} else if rank.Len() == 0 {
		delete(l.ranks, scope)
	}
}

// longest returns the account with most rows in some scopes, or nil. The ledger must have ranks.
func (l *ledger) longest(includes func(scope string) bool) *account {
	most := ""
	for scope, rank := range l.ranks {
		if last, _ := rank.Max(); last > most && includes(scope) {
			most = last
		}
	}
	if most == "" {
		return nil
	}
	return l.accounts[most[len(number(0)):]]
}

// size returns how much an owner has.
func (l *ledger) size(owner string) int64 {
	if a := l.accounts[owner]; a != nil {
		return a.size
	}
	return 0
}

// since returns how many of an owner's rows have at least an age.
func (l *ledger) since(owner, age string) (n int64) {
	if a := l.accounts[owner]; a != nil {
		a.byAge.Ascend(age, func(string) bool {
			n++
			return true
		})
	}
	return n
}

// holding is what a group of owners has of a table.
type holding struct {
	group  string
	size   int64
	oldest string // the age of its oldest row
}

// largest returns the group of owners that has most; among equals, the one with the oldest row. It is zero for an
// empty table.
func (l *ledger) largest(groupOf func(owner string) string) (most holding) {
	groups := make(map[string]holding)
	for owner, a := range l.accounts {
		group := groupOf(owner)
		h, seen := groups[group]
		if oldest, _ := a.byAge.Min(); !seen || oldest < h.oldest {
			h.oldest = oldest
		}
		groups[group] = holding{group, h.size + a.size, h.oldest}
	}
	for _, h := range groups {
		if h.size > most.size || h.size == most.size && h.oldest < most.oldest {
			most = h
		}
	}
	return most
}
