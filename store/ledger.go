package store

import (
	"strings"

	"github.com/tidwall/btree"
)

// A ledger says how much of a table each owner has, and which of its rows is the oldest. It is derived from the
// records: built when it is first asked for, and from then on updated with every write. So a cluster that never
// reaches a limit pays nothing, and neither snapshots nor the state's hash contain ledgers.
type ledger struct {
	table    *table
	accounts map[string]*account // by owner; none is empty

	// ranks has, by scope, the number of each owner's rows followed by its name. It is nil until [ledger.longest] is called.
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

// ledger returns the ledger of a table. It is invalid after the transaction.
func (t *tx) ledger(of *table) *ledger {
	for _, l := range t.kv.ledgers {
		if l.table == of {
			return l
		}
	}
	l := newLedger(t, of)
	t.kv.ledgers = append(t.kv.ledgers, l)
	return l
}

func newLedger(t *tx, of *table) *ledger {
	l := &ledger{table: of, accounts: map[string]*account{}}
	t.scan(of.space, "", func(key, value string) bool {
		l.enter(key, value, 1)
		return true
	})
	return l
}

// enter adds a record to the ledgers, or with a sign of -1 removes it.
func (k *kv) enter(key, value string, sign int64) {
	for _, l := range k.ledgers {
		if strings.HasPrefix(key, l.table.space) {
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

// longest returns the account with most rows in some scopes, or nil. The table's owners must be a number followed by a scope.
func (l *ledger) longest(includes func(scope string) bool) *account {
	if l.ranks == nil {
		l.ranks = map[string]*btree.Set[string]{}
		for owner, a := range l.accounts {
			l.rerank(owner, 0, a.rows)
		}
	}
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
