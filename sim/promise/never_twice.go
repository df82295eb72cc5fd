package promise

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// What no cluster can know after it was rebuilt. docs/dev/simulator-checks.md explains each; a verdict counts them.
const (
	askedAgain  = "keys that only a lost cluster knew, and that ran again because a client asked again"
	keyLost     = "keys that only a lost cluster knew, and that never ran"
	cancelLost  = "bookings that ran because only a lost cluster knew that they were cancelled"
	messageLost = "messages that only a lost cluster had taken from the broker, and that never ran"
	fileLost    = "files that only a lost cluster had booked, and that were gone before they ran"
)

// neverTwice checks each key, file and message across all restores. It runs once, unless its run was forgotten and a
// person has released it or asked for run-missed. And it has run, still waits, or somebody was told why not.
func neverTwice(t *checker) {
	e := readErrands(t)
	e.addUnbooked()
	unknowable := map[string]int{}
	for _, x := range e.all {
		if x.booked == nil && x.accepted == 0 {
			continue
		}
		if e.renamed[x.job] {
			t.noteOnce("without the jobs that were renamed")
			continue
		}
		t.checks++
		unknowable[e.checkRepeats(x)]++
		unknowable[e.checkWithdrawn(x)]++
		unknowable[e.checkKept(x)]++
	}
	for _, what := range []string{askedAgain, keyLost, cancelLost, messageLost, fileLost} {
		if n := unknowable[what]; n > 0 {
			t.notes = append(t.notes, fmt.Sprintf("without %s: %d", what, n))
		}
	}
}

func ranOnce(t *checker) string {
	return amount(t.checks,
		"key, file or message neither ran twice nor was lost without a word",
		"keys, files and messages neither ran twice nor were lost without a word",
	)
}

// checkRepeats checks each further start of an errand. It returns what could not be known, or "".
func (e *errands) checkRepeats(x *errand) (unknowable string) {
	runs := x.started()
	for i, run := range runs {
		e.checkRevived(x, run)
		e.checkValues(x, run.processes[0])
		if i == 0 {
			continue
		}
		former := runs[i-1]
		forgot := e.forgot(x, former, run.began())
		switch {
		case x.kind == ofKey && former.uid != run.uid && anyBetween(x.booked, former.created+1, run.created):
			// Keys belong to a job, and this is another one of the same name.
		case forgot != nil && (forgot.releasedBlindly(x, former, run.created) || e.ranMissed(forgot.At, run.created)):
		case forgot != nil && x.kind == ofKey && forgot.askedBlindly(x, run.created):
			unknowable = askedAgain
		default:
			e.violation(run.began(), "%s ran on %s at %s as execution %d, and at %s before as execution %d",
				x.text, run.processes[0].Member, moment(run.began()), run.id, moment(former.began()), former.id)
		}
	}
	return unknowable
}

// checkRevived checks that a restore does not take an execution back to before one of its processes.
func (e *errands) checkRevived(x *errand, run *errandRun) {
	for i, p := range run.processes {
		for _, former := range run.processes[:i] {
			repeats := former.Attempt.Slot == p.Attempt.Slot && former.Attempt.N >= p.Attempt.N
			from := former.Started
			if !repeats && (run.closed == 0 || run.closed >= p.Started) {
				continue
			} else if !repeats {
				from = run.closed
			}
			forgot := e.forgot(x, run, p.Started)
			if len(e.restores(from, p.Started)) > 0 && (forgot == nil || !e.ranMissed(forgot.At, p.Started)) {
				e.violation(p.Started, "%s ran on %s at %s as attempt %v, although attempt %v had run at %s",
					x.text, p.Member, moment(p.Started), p.Attempt, former.Attempt, moment(former.Started))
				return
			}
		}
	}
}

// checkValues checks that a process has the values of a booking of its errand, wherever that has been in between.
func (e *errands) checkValues(x *errand, p *Process) {
	got := func(values map[string]string) bool {
		for name, value := range values {
			if param, declared := p.Params[name]; declared && param != value {
				return false
			}
		}
		return true
	}
	if !slices.ContainsFunc(x.values, got) {
		e.violation(p.Started, "%s ran at %s with %v, which it was not booked with", x.text, moment(p.Started), p.Params)
	}
}

// restores returns the restores within a period.
func (e *errands) restores(from, to time.Duration) (all []*Break) {
	for i := range e.Breaks {
		if b := &e.Breaks[i]; b.Restore != nil && !b.isLesson && from <= b.At && b.At <= to {
			all = append(all, b)
		}
	}
	return all
}

// ranMissed reports whether an operator has asked for run-missed within a period.
func (e *errands) ranMissed(from, to time.Duration) bool {
	return slices.ContainsFunc(e.restores(from, to), func(b *Break) bool { return b.Restore.RunMissed })
}

// forgot returns the first restore up to a time that had no witness of how a run ended, or nil. The witnesses are the
// snapshot, the archive, and the replaced state unless the cluster was lost or the job has been gone since.
func (e *errands) forgot(x *errand, run *errandRun, until time.Duration) *Break {
	for _, b := range e.restores(run.created, until) {
		inSnapshot := run.closed != 0 && run.closed < b.Restore.Saved
		inArchive := b.hadEnd(x, run, b.At)
		inState := !e.wasLost(run.created, b.At) && !anyBetween(e.deleted[x.job], run.created, b.At)
		if !inSnapshot && !inArchive && !inState {
			return b
		}
	}
	return nil
}

// hadEnd reports whether the archive has told a restore by a time how a run has really ended.
func (b *Break) hadEnd(x *errand, run *errandRun, at time.Duration) bool {
	return slices.ContainsFunc(b.Restore.rows(at), func(row *orrerypb.ArchiveRow) bool {
		end := row.GetExecution()
		return end.GetId() == run.id && end.GetBooking() == x.key && execution.Reason(end.GetReason()) != execution.ReasonRestored
	})
}

// releasedBlindly reports whether a person has released an errand between a restore and a time, while the archive had
// not told the end of its former run.
func (b *Break) releasedBlindly(x *errand, former *errandRun, until time.Duration) bool {
	return slices.ContainsFunc(x.released, func(at time.Duration) bool {
		return b.At <= at && at <= until && !b.hadEnd(x, former, at-1)
	})
}

// askedBlindly reports whether a client has booked a key between a restore and a time, and neither the snapshot nor the
// archive had that key. An archive that was read only later is no excuse.
func (b *Break) askedBlindly(x *errand, until time.Duration) bool {
	return anyBetween(x.booked, b.At, until) && !b.knew(x, max(b.At, b.Restore.learnedAt))
}

// knew reports whether the snapshot of a restore has the key of an errand, or the archive has told it by a time.
func (b *Break) knew(x *errand, at time.Duration) bool {
	return slices.Contains(b.Restore.Snapshot, Booking{x.job, x.key, true}) ||
		slices.Contains(b.Restore.Snapshot, Booking{x.job, x.key, false}) || b.hadBooking(x, at)
}

// accepted returns the rows about the key of an errand that the archive has told a restore by a time, if the restored
// state has their job.
func (b *Break) accepted(x *errand, at time.Duration) []*orrerypb.ArchiveRow {
	return slices.DeleteFunc(b.Restore.rowsSinceSnapshot(at), func(row *orrerypb.ArchiveRow) bool {
		work := row.GetAccepted()
		isItsJob := func(j *orrerypb.JobView) bool { return j.GetRecord().GetUid() == work.GetUid() }
		return work.GetJob() != x.job || work.GetKey() != x.key || !slices.ContainsFunc(b.opening.Jobs, isItsJob)
	})
}

// hadBooking reports whether the last that the archive has told a restore by a time is that the key is in use.
func (b *Break) hadBooking(x *errand, at time.Duration) bool {
	rows := b.accepted(x, at)
	byNumber := func(p, q *orrerypb.ArchiveRow) int { return cmp.Compare(p.Number, q.Number) }
	return len(rows) > 0 && slices.MaxFunc(rows, byNumber).GetAccepted().GetBooking() != nil
}

// audited reports whether the archive had an action on the key of an errand at a restore, from a time on.
func (e *errands) audited(b *Break, x *errand, action string, from time.Duration) bool {
	return slices.ContainsFunc(b.Restore.Archived, func(row *orrerypb.ArchiveRow) bool {
		entry := row.GetAudit()
		return entry.GetAction() == action && entry.GetJob() == x.job && entry.GetAbout() == x.key &&
			e.wall(entry.GetAtNs()) >= from-normalOffset-e.Config.WithDefaults().MaxClockSkew
	})
}

// checkWithdrawn checks that an errand does not run after it was cancelled or discarded, unless a person asks for it
// again. It returns what could not be known, or "".
func (e *errands) checkWithdrawn(x *errand) (unknowable string) {
	for _, run := range x.started() {
		for i, at := range x.withdrawn {
			asked := anyBetween(x.released, at, run.created) ||
				(x.kind == ofKey && anyBetween(x.booked, at, run.created))
			forgotten := slices.ContainsFunc(e.restores(at, run.created), func(b *Break) bool {
				isGone := e.wasLost(at, b.At) || anyBetween(e.deleted[x.job], at, b.At)
				isArchived := slices.ContainsFunc(b.accepted(x, run.created-1), func(row *orrerypb.ArchiveRow) bool {
					return row.AtNs == x.withdrawnNs[i]
				})
				return isGone && b.Restore.Saved <= at && !isArchived && !e.audited(b, x, store.ActionCancelBooking, at)
			})
			switch {
			case at >= run.created || asked:
			case forgotten:
				unknowable = cancelLost
			default:
				e.violation(run.began(), "%s ran on %s at %s, although it was cancelled at %s",
					x.text, run.processes[0].Member, moment(run.began()), moment(at))
			}
		}
	}
	return unknowable
}

// checkKept checks that an errand that was accepted, and has never had a process, is pending in the end or was given up
// in the open. It returns what could not be known, or "".
func (e *errands) checkKept(x *errand) (unknowable string) {
	if x.accepted == 0 || len(x.started()) > 0 || e.isAccountedFor(x) || e.Stopped {
		return ""
	}
	forgotten := slices.ContainsFunc(e.restores(x.accepted, e.End), func(b *Break) bool {
		wasKnown := b.knew(x, e.End) || e.audited(b, x, store.ActionBookJob, x.accepted)
		return x.booked != nil && e.wasLost(x.accepted, b.At) && !wasKnown
	})
	switch {
	case forgotten && x.kind == ofKey:
		return keyLost
	case forgotten && x.kind == ofMessage && e.isAcked(x):
		return messageLost
	case forgotten && x.kind == ofFile && e.Files[x.file].Deleted >= 0:
		return fileLost
	case forgotten && !x.offered: // it is still outside, and its job no longer asks for it or has no room
		return ""
	}
	e.violation(e.End, "%s came at %s, and has not run, does not wait, and is not held",
		x.text, moment(x.accepted))
	return ""
}

// isAccountedFor reports whether an errand is pending, a person has withdrawn it or its job, its execution has ended,
// or a person has restored a snapshot without its job. What the plan of a restore says excuses nothing.
func (e *errands) isAccountedFor(x *errand) bool {
	return slices.Contains(e.Bookings, Booking{Job: x.job, Key: x.key, Pending: true}) ||
		x.withdrawn != nil || anyBetween(e.deleted[x.job], x.accepted, e.End) ||
		slices.ContainsFunc(x.runs, func(r *errandRun) bool { return r.closed != 0 }) ||
		slices.ContainsFunc(e.restores(x.accepted, e.End), func(b *Break) bool { return !b.Restore.hasJob(x.job) })
}

// hasJob reports whether the snapshot of a restore has a job.
func (r *Restore) hasJob(name string) bool {
	return slices.ContainsFunc(r.state.Jobs, func(j *orrerypb.JobView) bool { return j.GetRecord().GetJob().GetName() == name })
}

// isAcked reports whether the broker has got an acknowledgement for the message of an errand.
func (e *errands) isAcked(x *errand) bool {
	return slices.ContainsFunc(e.Messages, func(m Message) bool { return m.Key == x.name && m.Acked[x.job] != 0 })
}

// offerTakes is how long a healed cluster may take to book a file that has settled, or a message: the longest pauses
// after failures, and a few scans.
const offerTakes = time.Minute

// addUnbooked adds the files and messages that the jobs at the end must have taken, whether or not a log has them:
// those that came after the last edit of their job, and that a healthy member has been able to take.
func (e *errands) addUnbooked() {
	last := &checker{History: e.History}
	if n := len(e.Breaks); n > 0 {
		last.History = e.epoch(n - 1)
	}
	for _, j := range last.ledger().jobs {
		v := j.current()
		if v == nil || v.def.Disabled || !v.def.ExpiresAt.IsZero() || e.Stopped {
			continue
		}
		since := e.written[j.name] + e.Config.WithDefaults().MaxClockSkew
		watches := func(name string) bool { return last.watches(e.member(name), v) }
		for _, trigger := range v.def.Triggers {
			switch {
			case trigger.Kind == option.TriggerFile:
				e.offerFiles(j.name, trigger, since, watches)
			case slices.ContainsFunc(last.trusted(), func(m Member) bool { return watches(m.Name) }):
				e.offerMessages(j.name, trigger, since, e.isBusy(j.name) || last.held(j).touch(e.End-offerTakes, e.End))
			}
		}
	}
}

func (e *errands) offerFiles(job string, trigger job.Trigger, since time.Duration, watches func(member string) bool) {
	settle, _ := time.ParseDuration(trigger.Options["settle"])
	for i, f := range e.Files {
		matches, _ := path.Match(trigger.Options["file"], f.Path)
		hadTime := f.Complete >= 0 && max(f.Complete, e.Healed)+settle+offerTakes < e.End
		for _, member := range f.Members {
			if matches && hadTime && f.Begun > since && f.Deleted < 0 && watches(member) {
				e.fileErrand(job, i, member).offer(f.Complete)
			}
		}
	}
}

// offerMessages adds the messages of a trigger. While its job has no room, they wait in the broker.
func (e *errands) offerMessages(job string, trigger job.Trigger, since time.Duration, noRoom bool) {
	for _, m := range e.Messages {
		selected := m.Topic == trigger.Options["topic"] && trigger.Options["brokerAddress"] == Broker
		if _, acked := m.Acked[job]; selected && m.Published > since && (acked || !noRoom) {
			e.messageErrand(job, m.Key).offer(m.Published)
		}
	}
}

// offer notes that a file or a message has been there for its job since a time.
func (x *errand) offer(since time.Duration) {
	x.offered = true
	x.accepted = max(x.accepted, since)
}

// isBusy reports whether a job has had a process shortly before the end.
func (e *errands) isBusy(job string) bool {
	return slices.ContainsFunc(e.Processes, func(p Process) bool {
		return p.Job == job && p.until() > e.End-inProgressMargin(e.Config)
	})
}
