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

// catchUp tracks whether the Store has received everything that was committed when this server
// started. Until then its answers may be outdated or empty.
//
// A newly elected leader only knows what is committed after the first entry of its own term,
// which follows all of that. So the Store has caught up once it has applied an entry of the
// leader's term, and everything up to the first commit index that the leader reported.
type catchUp struct {
	done          bool
	at            uint64 // once done: the last entry that was already committed
	term          uint64 // the term of the latest leader
	goal          uint64 // the first commit index it reported
	deliveredTerm uint64 // term of the newest delivered entry
	termStart     uint64 // index of the first delivered entry of that term
}

// leaderCommitted records a leader's commit index.
func (a *catchUp) leaderCommitted(term, committed uint64) {
	if term > a.term {
		a.term = term
		a.goal = committed
	}
}

// delivered records a delivered entry.
func (a *catchUp) delivered(term, index uint64) {
	if term > a.deliveredTerm {
		a.deliveredTerm = term
		a.termStart = index
	}
}

// update checks whether the Store has caught up, given its applied index.
func (a *catchUp) update(applied uint64) {
	if goal := max(a.goal, a.termStart); !a.done && a.term > 0 && a.deliveredTerm == a.term && applied >= goal {
		a.done = true
		a.at = goal
	}
}

// checkCaughtUp notices when this server has caught up. l.mu must be held.
func (l *Log) checkCaughtUp() {
	if !l.catchUp.done {
		l.catchUp.update(l.applied)
		l.trackRemovals()
	}
}

// CaughtUp reports whether the Store has received everything that was committed when this
// server started. It stays true until the server restarts.
func (l *Log) CaughtUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.catchUp.done
}

// StartIndex returns the index of the last entry that was committed before this server started,
// whether or not it had received it. known equals [Log.CaughtUp]; while it is false, every
// delivered entry predates the start.
func (l *Log) StartIndex() (index uint64, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.catchUp.at, l.catchUp.done
}

// Raft trusts a voter to remember what it has stored. A server that starts without a log may have lost
// it, and its vote could elect a leader that lacks committed entries. So it abstains until it has caught
// up with a leader, or agrees to bootstrap a new cluster.
//
// There is one exception. If all servers that do have a log vote for a candidate, no better log exists. The
// candidate then marks its requests as unanimous, and the others vote too. Otherwise a cluster of two would
// never survive the loss of a disk.

// Replies of a server that abstains. Candidates match them by their text.
const (
	catchingUpPhrase = "started without a log, and votes once it has caught up"
	unwritablePhrase = "cannot write to its log"
)

var (
	errCatchingUp = errors.New(catchingUpPhrase)
	errUnwritable = errors.New(unwritablePhrase)
)

// Keys in raft's own storage.
var (
	termKey   = []byte("CurrentTerm")   // raft's
	behindKey = []byte("orrery-behind") // 1: the server started without a log and has not caught up
)

// unanimous is appended to the address of a candidate for which all servers with a log have voted.
const unanimous = "!"

// loadBehind finds out whether this server has to catch up before it votes.
func (l *Log) loadBehind() error {
	term, err := l.storedUint64(termKey)
	if err != nil {
		return err
	}
	if term > 0 || l.id().Cluster != "" {
		behind, err := l.storedUint64(behindKey)
		l.mustCatchUp.Store(behind != 0)
		return err
	}
	l.mustCatchUp.Store(true)
	if err := l.disk.SetUint64(behindKey, 1); err != nil || l.initialSnapshot == nil {
		return err
	}
	return l.disk.SetUint64(termKey, l.initialSnapshot.meta.Term) // only a snapshot is left: terms must not go back
}

// storedUint64 returns a number from raft's stable store, or 0 if there is none.
func (l *Log) storedUint64(key []byte) (uint64, error) {
	n, err := l.disk.GetUint64(key)
	if isNotFound(err) {
		return 0, nil
	}
	return n, err
}

// notFoundPhrase is the error that raft's stores return for a missing key.
const notFoundPhrase = "not found"

// isNotFound recognizes a missing key by the error's text, as raft does.
func isNotFound(err error) bool { return err != nil && err.Error() == notFoundPhrase }

// catchingUp reports whether this server may lack entries that it acknowledged before a restart.
func (l *Log) catchingUp() bool { return l.mustCatchUp.Load() && !l.CaughtUp() }

// allowVoting durably records that this server may vote.
func (l *Log) allowVoting() error {
	if !l.mustCatchUp.Load() {
		return nil
	}
	err := l.disk.SetUint64(behindKey, 0)
	if err == nil {
		l.mustCatchUp.Store(false)
	}
	return err
}

// noteCaughtUp calls allowVoting once the server has caught up. If that fails, a restart only repeats the catch-up.
func (l *Log) noteCaughtUp() {
	if l.mustCatchUp.Load() && l.CaughtUp() {
		_ = l.allowVoting()
	}
}

// abstains reports whether an RPC asks for a vote that this server must not grant yet.
func (l *Log) abstains(rpc raft.RPC) bool {
	var address []byte
	switch m := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		address = m.Addr
	case *raft.RequestPreVoteRequest:
		address = m.Addr
	default:
		return false
	}
	return l.catchingUp() && !bytes.HasSuffix(address, []byte(unanimous))
}

// ballot is a server's latest reply to this candidate.
type ballot struct {
	term     uint64
	at       time.Time
	granted  bool
	abstains error // errCatchingUp, errUnwritable or nil
}

// ballotTTL is how long a reply counts: several elections.
func (l *Log) ballotTTL() time.Duration { return 10 * raftConfig(l.cfg).ElectionTimeout }

// requestVote asks a server for its vote or pre-vote. ask makes the RPC with the given candidate address.
func (l *Log) requestVote(
	id raft.ServerID, term uint64, address []byte, ask func(address []byte) (bool, error),
) (granted bool, err error) {
	if err := l.Unwritable(); err != nil {
		return false, err
	}
	if l.isUnanimous(term) && bytes.Contains(address, []byte(idSeparator)) {
		address = append(slices.Clip(address), unanimous...)
	}
	granted, err = ask(address)
	b := ballot{term: term, at: time.Now(), granted: granted && err == nil}
	switch {
	case err == nil:
	case strings.HasPrefix(err.Error(), catchingUpPhrase):
		b.abstains = errCatchingUp
	case strings.HasPrefix(err.Error(), unwritablePhrase):
		b.abstains = errUnwritable
	}
	l.mu.Lock()
	maps.DeleteFunc(l.ballots, func(_ raft.ServerID, b ballot) bool { return time.Since(b.at) > l.ballotTTL() })
	l.ballots[id] = b
	l.mu.Unlock()
	return b.granted && (!l.catchingUp() || l.isUnanimous(term)), err // a candidate votes for itself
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
		agrees := b.term == term && time.Since(b.at) <= l.ballotTTL() && (b.granted || b.abstains == errCatchingUp)
		return s.Suffrage == raft.Voter && string(s.ID) != l.cfg.Self && !agrees
	})
}

// Abstainers returns the servers that abstain from elections: this one, and those that recently
// refused to vote for it. Each reason is a phrase that follows the server's name.
func (l *Log) Abstainers() map[string]string {
	why := map[string]string{}
	if l.Unwritable() != nil {
		why[l.cfg.Self] = errUnwritable.Error()
	} else if l.catchingUp() {
		why[l.cfg.Self] = errCatchingUp.Error()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, b := range l.ballots {
		if b.abstains != nil && time.Since(b.at) <= l.ballotTTL() {
			why[string(id)] = b.abstains.Error()
		}
	}
	return why
}

// Votes reports whether this server counts toward the quorum.
func (l *Log) Votes() bool {
	return slices.Contains(l.Servers(), l.cfg.Self) && l.Unwritable() == nil && !l.catchingUp()
}
