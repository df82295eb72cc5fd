//go:build linux

package engine

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// This file builds the history for the promises from observations and the servers' disks.

// unseen lists the promises that only the model can check, with the reason.
var unseen = map[string]string{
	"bounded":  "mailboxes, timers and held frames are inside the agents; the benchmarks cover the state and the log",
	"notified": "there are no webhook receivers",
}

// check checks the promises after all members were killed.
func (w *world) check() (*sim.Result, error) {
	h := w.history
	logs := map[string][]logEntry{}
	for _, m := range w.cluster.Servers() {
		log, err := readLog(m)
		if err != nil {
			return nil, err
		}
		logs[m.Name] = log
	}
	committed, notes := w.recordLogs(logs)
	if len(notes) > 0 {
		return nil, fmt.Errorf("the run cannot be checked: %v; shorten it with --limit", notes)
	}
	replica, err := store.Open()
	if err != nil {
		return nil, err
	}
	defer replica.Close()
	if err := w.replay(replica, committed); err != nil {
		return nil, err
	}
	h.Finish(replica)
	h.Hashes = append(h.Hashes, w.hashes...)
	w.fillIn()
	return w.result(), nil
}

// takeSnapshots asks each server for its state and hashes it.
func (w *world) takeSnapshots() (hashes []promise.StateHash) {
	for _, m := range w.cluster.Servers() {
		if !m.Up() || !w.inCore(m.Name) {
			continue
		}
		var text []byte
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		// A server that has just started may not answer yet.
		err := live.Poll(ctx, 100*time.Millisecond, func() (err error) {
			text, err = m.Snapshot(ctx)
			return err
		})
		cancel()
		if err != nil {
			w.panicked(m.Name, "fetch snapshot: "+err.Error())
			continue
		}
		state, err := store.Open()
		if err != nil {
			w.fail(err)
			return hashes
		}
		if err := state.Restore(bytes.NewReader(text)); err != nil {
			w.panicked(m.Name, "restore snapshot: "+err.Error())
		} else {
			hashes = append(hashes, promise.StateHash{
				At:     w.now(),
				Member: m.Name,
				Index:  state.Index(),
				Hash:   state.Hash(),
			})
		}
		state.Close()
	}
	return hashes
}

// replay applies the log to a replica unaffected by faults, and completes the samples with its
// state at their times.
func (w *world) replay(replica *store.State, committed []logEntry) error {
	h := w.history
	samples := h.Samples
	term := uint64(0)
	complete := func() {
		samples[0].Term = term
		h.FillSample(replica, &samples[0])
		samples = samples[1:]
	}
	for _, e := range committed {
		for len(samples) > 0 && samples[0].At < w.at(e.at) {
			complete()
		}
		term = e.term
		if _, err := h.Commit(replica, w.at(e.at), e.index, e.term, e.content); err != nil {
			return fmt.Errorf("entry %d of the log does not decode: %w", e.index, err)
		}
	}
	for len(samples) > 0 {
		complete()
	}
	return nil
}

// fillIn adds facts that processes and clients could not know, such as the numbers of jobs.
func (w *world) fillIn() {
	h := w.history
	l := readLogFacts(h)
	for _, name := range w.jobs.Names {
		l.writes[name] = w.jobs.Defs[name].Output
	}
	for i := range h.Processes {
		p := &h.Processes[i]
		x := l.executions[uint64(p.Attempt.Execution)]
		p.UID = x.uid
		p.Exclusive = x.exclusive
		l.reconcile(w, p)
	}
	h.FillIn()
}

// logFacts has the facts that the log records about executions and results.
type logFacts struct {
	executions map[uint64]ofExecution
	results    map[uint64]*orrerypb.Result // the first committed one, by fence
	writes     map[string]int              // output length of the scenario's jobs, in bytes
}

type ofExecution struct {
	uid       job.UID
	exclusive bool
}

func readLogFacts(h *promise.History) logFacts {
	l := logFacts{map[uint64]ofExecution{}, map[uint64]*orrerypb.Result{}, map[string]int{}}
	type version struct{ uid, number uint64 }
	exclusive := map[version]bool{}
	last := map[uint64]bool{} // by uid
	for _, c := range h.Commits {
		if c.Entry == nil || c.Entry.GetTerm() != c.Term {
			continue
		}
		for i, command := range c.Entry.GetCommands() {
			if put := command.GetPutJob(); put != nil && c.Answers[i].GetChanged() {
				v := version{c.Answers[i].GetUid(), c.Answers[i].GetVersion()}
				j := wire.ToJob(put.GetJob())
				exclusive[v] = j.WithDefaults(h.Config).Delivery == job.DeliveryExclusive
			}
			for _, item := range command.GetFinish().GetItems() {
				if fence := item.GetAttempt().GetFence(); l.results[fence] == nil {
					l.results[fence] = item.GetResult()
				}
			}
		}
		for _, e := range c.Events {
			if e.GetExecution() == 0 || e.GetUid() == 0 {
				continue
			}
			is, known := exclusive[version{e.GetUid(), e.GetVersion()}]
			if known {
				last[e.GetUid()] = is
			}
			if _, there := l.executions[e.GetExecution()]; !there {
				l.executions[e.GetExecution()] = ofExecution{job.UID(e.GetUid()), last[e.GetUid()]}
			}
		}
	}
	return l
}

// slack is the maximum difference between the times recorded by a supervisor and by the process
// itself, which starts writing later and stops earlier.
const slack = 5 * time.Second

// reconcile completes a process with recorded facts that it cannot know itself: why it was killed, and exactly when
// its start and end were observed. Facts from the process itself stay, for the promises to compare.
func (l logFacts) reconcile(w *world, p *promise.Process) {
	own := p.Result
	own.Output, own.Truncated = l.output(p)
	p.Result = own
	recorded := l.results[uint64(p.Fence)]
	if recorded == nil {
		return
	}
	r := wire.ToResult(recorded)
	begun, ended := w.at(r.Started), w.at(r.Finished)
	if begun <= p.Started && p.Started-begun < slack {
		p.Result.Started = r.Started
	}
	if own.Reason == killed {
		if (!r.Succeeded && r.Reason != execution.ReasonExit) ||
			(r.Reason == execution.ReasonExit && r.ExitCode > 128) {
			p.Result.Reason = r.Reason
			p.Result.ExitCode = r.ExitCode
		}
		if ended >= p.Started && ended < p.Ended && p.Ended-ended < slack {
			p.Ended = ended // we noticed the end later than the supervisor
		}
	}
	if p.Ended >= 0 && (ended-p.Ended).Abs() < slack {
		p.Result.Finished = r.Finished
	}
	if own.Reason == execution.ReasonExit &&
		r.Reason != execution.ReasonExit &&
		(own.ExitCode == r.ExitCode || own.ExitCode == 0) {
		// It exited by itself, but after the signal to stop, which does not count as a success.
		p.Result.Succeeded = r.Succeeded
		p.Result.ExitCode = r.ExitCode
		p.Result.Reason = r.Reason
	}
	if !r.Succeeded && (len(own.Output) == 0 || bytes.HasSuffix(own.Output, spool.Written(r.Output))) {
		// It begins with the reason.
		p.Result.Output = r.Output
		p.Result.Truncated = r.Truncated
	}
}

// output returns the output of a process, as far as a result keeps it.
func (l logFacts) output(p *promise.Process) (tail []byte, truncated bool) {
	length, known := l.writes[p.Job]
	if !known {
		length = script.PoolJob.Output
	}
	all := proclog.Output(proclog.Line{
		Job:       p.Job,
		Execution: uint64(p.Attempt.Execution),
		Slot:      p.Attempt.Slot,
		Attempt:   p.Attempt.N,
	}, length)
	if len(all) <= execution.MaxChainOutput {
		return all, false
	}
	return all[len(all)-execution.MaxChainOutput:], true
}

// result checks the history.
func (w *world) result() *sim.Result {
	h := w.history
	r := &sim.Result{
		Scenario: w.scenario.Name,
		Seed:     w.seed,
		MustFail: len(w.scenario.MustBreaks) > 0,
		Stopped:  h.Stopped,
		Virtual:  h.End,
		Faults:   len(w.nemesis.injector.Injected),
		Schedule: w.nemesis.injector.Injected,
		History:  h,
		Messages: uint64(len(h.Commits)),
		Probes:   map[string]uint64{},
	}
	r.Omissions = w.nemesis.injector.Omissions(w.scenario, h)
	r.Verdicts, r.Kept = script.Judge(w.scenario, w.jobs, h, unseen)
	return r
}

// This file reads the logs that the servers leave on their disks.

// logEntry is an entry of a server's log.
type logEntry struct {
	index, term uint64
	at          time.Time // the leader's clock when it appended it
	content     []byte    // empty for internal entries of raft
}

// readLog reads the log of a stopped server.
func readLog(m *live.Member) (entries []logEntry, err error) {
	dir, err := logDir(m.DataDir())
	if err != nil {
		return nil, fmt.Errorf("read the log of %s: %w", m.Name, err)
	}
	// Read a copy, because opening a log may repair it.
	copied := filepath.Join(m.Dir, "log-read")
	if err := errors.Join(os.RemoveAll(copied), os.CopyFS(copied, os.DirFS(dir))); err != nil {
		return nil, fmt.Errorf("read the log of %s: %w", m.Name, err)
	}
	file, err := wal.Open(copied)
	if err != nil {
		return nil, fmt.Errorf("read the log of %s: %w", m.Name, err)
	}
	defer file.Close()
	first, err := file.FirstIndex()
	last, errLast := file.LastIndex()
	if err := errors.Join(err, errLast); err != nil {
		return nil, fmt.Errorf("read the log of %s: %w", m.Name, err)
	}
	for i := first; i <= last && i > 0; i++ {
		var e raft.Log
		if err := file.GetLog(i, &e); err != nil {
			return nil, fmt.Errorf("read entry %d of the log of %s: %w", i, m.Name, err)
		}
		entries = append(entries, logEntry{e.Index, e.Term, e.AppendedAt, content(&e)})
	}
	return entries, nil
}

// logDir returns the folder of the log in a data folder.
func logDir(data string) (dir string, err error) {
	err = filepath.WalkDir(data, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Base(path) == "wal-meta.db" {
			dir = filepath.Dir(path)
			return fs.SkipAll
		}
		return err
	})
	if err == nil && dir == "" {
		err = fmt.Errorf("no raft log below %s", data)
	}
	return dir, err
}

// content returns the data that the Store received for an entry. It is empty for internal entries,
// and for those appended in another term than they were proposed in.
func content(e *raft.Log) []byte {
	void := len(e.Extensions) == 8 && binary.BigEndian.Uint64(e.Extensions) != e.Term
	if e.Type != raft.LogCommand || void {
		return nil
	}
	return e.Data
}

// committedLog returns the committed log: everything up to the last entry that a majority of the servers
// has. notes says what is missing at its beginning.
func committedLog(logs map[string][]logEntry) (committed []logEntry, notes []string) {
	have := map[[2]uint64]int{} // servers with an entry, by index and term
	for _, log := range logs {
		for _, e := range log {
			have[[2]uint64{e.index, e.term}]++
		}
	}
	var best []logEntry
	for _, name := range slices.Sorted(maps.Keys(logs)) {
		log := logs[name]
		if len(log) > 0 &&
			(len(best) == 0 || log[0].index < best[0].index || (log[0].index == best[0].index && newer(log, best))) {
			best = log
		}
	}
	for i, entry := range slices.Backward(best) {
		if have[[2]uint64{entry.index, entry.term}] > len(logs)/2 {
			committed = best[:i+1]
			break
		}
	}
	if len(committed) > 0 && committed[0].index > 1 {
		notes = append(notes, fmt.Sprintf("the log starts at index %d on every server: earlier entries were compacted",
			committed[0].index))
	}
	return committed, notes
}

// newer reports whether log a is newer than log b, by the rules of raft elections.
func newer(a, b []logEntry) bool {
	x, y := a[len(a)-1], b[len(b)-1]
	return x.term > y.term || (x.term == y.term && x.index > y.index)
}

// recordLogs adds the logs to the history, and derives the leaders: the server that proposed a term's entries.
func (w *world) recordLogs(logs map[string][]logEntry) (committed []logEntry, notes []string) {
	committed, notes = committedLog(logs)
	h := w.history
	for _, name := range slices.Sorted(maps.Keys(logs)) {
		former := uint64(0)
		for i, e := range logs[name] {
			if i == 0 && e.index > 1 {
				former = e.term // that of the removed entries
			}
			h.Logged = append(h.Logged, promise.Logged{
				At:        w.at(e.at),
				Member:    name,
				Index:     e.index,
				Term:      e.term,
				PrevTerm:  former,
				EntryHash: promise.EntryHash(e.content),
			})
			former = e.term
		}
	}
	for _, log := range logs {
		for _, e := range log {
			w.recordLeader(e)
		}
	}
	slices.SortFunc(h.Leaders, func(a, b promise.Leadership) int { return int(a.Term) - int(b.Term) })
	for i := range h.Leaders {
		l := &h.Leaders[i]
		l.To = -1
		if i+1 < len(h.Leaders) {
			l.To = max(l.From, h.Leaders[i+1].From)
		}
	}
	return committed, notes
}

// recordLeader adds the leadership that an entry proves.
func (w *world) recordLeader(e logEntry) {
	entry, err := wire.DecodeEntry(e.content)
	if len(e.content) == 0 || err != nil || entry.GetTicket().GetMember() == "" {
		return
	}
	l := promise.Leadership{Member: entry.GetTicket().GetMember(), Term: e.term, From: w.at(e.at)}
	for i := range w.history.Leaders {
		if known := &w.history.Leaders[i]; known.Term == l.Term && known.Member == l.Member {
			known.From = min(known.From, l.From)
			return
		}
	}
	w.history.Leaders = append(w.history.Leaders, l)
}
