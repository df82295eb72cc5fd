package raftlog

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// abreast tracks whether the Store has received everything that was committed when this server
// started. Until then its answers may be outdated or empty.
//
// A newly elected leader only knows what is committed after the first entry of its own term,
// which follows all of that. So the Store is abreast once it has applied an entry of the
// leader's term, and everything up to the first commit index that the leader reported.
type abreast struct {
	yes      bool
	at       uint64 // once yes: the last entry that was already committed
	term     uint64 // of the leader that was heard
	goal     uint64 // the first commit index it reported
	passed   uint64 // term of the newest delivered entry
	passedAt uint64 // index of the first delivered entry of that term
}

// hear handles a leader's commit index.
func (a *abreast) hear(term, committed uint64) {
	if term > a.term {
		a.term, a.goal = term, committed
	}
}

// pass records a delivered entry.
func (a *abreast) pass(term, index uint64) {
	if term > a.passed {
		a.passed, a.passedAt = term, index
	}
}

// look compares that with what the Store has applied.
func (a *abreast) look(applied uint64) {
	if goal := max(a.goal, a.passedAt); !a.yes && a.term > 0 && a.passed == a.term && applied >= goal {
		a.yes, a.at = true, goal
	}
}

// checkAbreast notices when this server has caught up. l.mu must be held.
func (l *Log) checkAbreast() {
	if !l.abreast.yes {
		l.abreast.look(l.applied)
		l.trackRemovals()
	}
}

// CaughtUp reports whether the Store has received everything that was committed when this
// server started. It stays true for this life.
func (l *Log) CaughtUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.abreast.yes
}

// Past returns the index of the last entry that was committed before this server started,
// whether or not it had received it. known is [Log.CaughtUp]; until then, all delivered entries
// are past.
func (l *Log) Past() (index uint64, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.abreast.at, l.abreast.yes
}

// Raft trusts a voter to remember what it has stored. A server that starts without a log may have lost
// one, and its vote could elect a leader that lacks committed entries. So it abstains until it has caught
// up with a leader, or agrees to start a new cluster.
//
// There is one exception. If all servers that do have a log vote for a candidate, no better log exists. The
// candidate then marks its requests as unanimous, and the others vote too. Otherwise a cluster of two would
// never survive the loss of a disk.

// The answers of a server that abstains. Candidates know them by their text.
var (
	errCatchingUp = errors.New("started without a log, and votes once it has caught up")
	errUnwritable = errors.New("cannot write to its log")
)

// Keys in raft's own storage.
var (
	termKey   = []byte("CurrentTerm")   // raft's
	behindKey = []byte("orrery-behind") // 1: the server started without a log and has not caught up
)

// unanimous ends the address of a candidate for which all servers with a log have voted.
const unanimous = "!"

// loadBehind finds out whether this server has to catch up before it votes.
func (l *Log) loadBehind() error {
	term, err := l.number(termKey)
	if err != nil {
		return err
	}
	if term > 0 || l.id().Cluster != "" {
		behind, err := l.number(behindKey)
		l.forgot.Store(behind != 0)
		return err
	}
	l.forgot.Store(true)
	if err := l.disk.SetUint64(behindKey, 1); err != nil || l.first == nil {
		return err
	}
	return l.disk.SetUint64(termKey, l.first.meta.Term) // only a snapshot is left: terms must not go back
}

// number returns a number from raft's storage, or 0.
func (l *Log) number(key []byte) (uint64, error) {
	n, err := l.disk.GetUint64(key)
	if err != nil && err.Error() == "not found" { // as raft does
		return 0, nil
	}
	return n, err
}

// catchesUp reports whether this server may lack entries that it has confirmed in an earlier life.
func (l *Log) catchesUp() bool { return l.forgot.Load() && !l.CaughtUp() }

// trustLog durably records that this server may vote.
func (l *Log) trustLog() error {
	if !l.forgot.Load() {
		return nil
	}
	err := l.disk.SetUint64(behindKey, 0)
	if err == nil {
		l.forgot.Store(false)
	}
	return err
}

// noteCaughtUp calls trustLog once that is true. After an error, a restart only makes the server catch up again.
func (l *Log) noteCaughtUp() {
	if l.forgot.Load() && l.CaughtUp() {
		_ = l.trustLog()
	}
}

// abstains reports whether a call asks for a vote that this server must not give yet.
func (l *Log) abstains(rpc raft.RPC) bool {
	var last uint64
	var address []byte
	switch m := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		last, address = m.LastLogIndex, m.Addr
	case *raft.RequestPreVoteRequest:
		last, address = m.LastLogIndex, m.Addr
	default:
		return false
	}
	if of, _ := caller(rpc); of == "" && last <= 1 { // an earlier release starts a cluster, and asks nobody first
		return false
	}
	return l.catchesUp() && !bytes.HasSuffix(address, []byte(unanimous))
}

// ballot is a server's latest answer to this one as a candidate.
type ballot struct {
	term     uint64
	at       time.Time
	granted  bool
	abstains error // errCatchingUp, errUnwritable or nil
}

// ballotCounts is how long an answer counts: several elections.
func (l *Log) ballotCounts() time.Duration { return 10 * raftConfig(l.cfg).ElectionTimeout }

// canvass asks a server for its vote or pre-vote in a term. ask makes the call with that address of the candidate.
func (l *Log) canvass(id raft.ServerID, term uint64, address []byte, ask func(address []byte) (bool, error)) (granted bool, err error) {
	if err := l.Unwritable(); err != nil {
		return false, err
	}
	if l.isUnanimous(term) && bytes.Contains(address, []byte(beforeID)) {
		address = append(slices.Clip(address), unanimous...)
	}
	granted, err = ask(address)
	b := ballot{term: term, at: time.Now(), granted: granted && err == nil}
	for _, why := range []error{errCatchingUp, errUnwritable} {
		if err != nil && strings.HasPrefix(err.Error(), why.Error()) {
			b.abstains = why
		}
	}
	l.mu.Lock()
	maps.DeleteFunc(l.ballots, func(_ raft.ServerID, b ballot) bool { return time.Since(b.at) > l.ballotCounts() })
	l.ballots[id] = b
	l.mu.Unlock()
	return b.granted && (!l.catchesUp() || l.isUnanimous(term)), err // a candidate votes for itself
}

// isUnanimous reports whether each other voter has granted its vote in a term, or has no log.
func (l *Log) isUnanimous(term uint64) bool {
	r := l.transport.raft.Load()
	if r == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		b := l.ballots[s.ID]
		agrees := b.term == term && time.Since(b.at) <= l.ballotCounts() && (b.granted || b.abstains == errCatchingUp)
		return s.Suffrage == raft.Voter && string(s.ID) != l.cfg.Self && !agrees
	})
}

// Abstainers returns the servers that take no part in elections, with the reason as the rest of a sentence:
// this one, and those that have recently refused it their vote.
func (l *Log) Abstainers() map[string]string {
	why := map[string]string{}
	if l.Unwritable() != nil {
		why[l.cfg.Self] = errUnwritable.Error()
	} else if l.catchesUp() {
		why[l.cfg.Self] = errCatchingUp.Error()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, b := range l.ballots {
		if b.abstains != nil && time.Since(b.at) <= l.ballotCounts() {
			why[string(id)] = b.abstains.Error()
		}
	}
	return why
}

// Votes reports whether this server counts for the majority.
func (l *Log) Votes() bool {
	return slices.Contains(l.Servers(), l.cfg.Self) && l.Unwritable() == nil && !l.catchesUp()
}
