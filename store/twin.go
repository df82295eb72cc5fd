package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// Release 1.0.0, which brought version 6 of Apply, wrongly applied some of its new rules to older entries too. When it
// replayed an old log, it refused some jobs that the earlier release had accepted, and therefore gave different ids to
// later jobs and executions. The entries that 1.0.0 then appended refer to those ids, so they only fit the state that
// 1.0.0 computed.
//
// A server that replays an old log learns only later whether 1.0.0 has continued the log. So, from the first job that
// 1.0.0 treats differently, the server applies each entry twice: to its own state by the correct rules, and to a second
// state, the twin, by the rules of 1.0.0. The entry that raises the version decides. If 1.0.0 proposed it, the cluster
// has been running on the twin, which replaces the server's own state. Otherwise the twin is discarded.
// [State.DroppedWrites] reports the confirmed writes that only the discarded state had.

// twin is a second state that replays an old log by the rules of release 1.0.0, with its differences from the server's
// own state.
type twin struct {
	*State

	// ownLacks and twinLacks hold the writes that are missing in the server's own state and in the twin. Each maps the
	// name of a job to the time of the latest missing write.
	ownLacks, twinLacks map[string]int64

	// whole holds, by name, the complete definitions of the jobs from which asProposed has removed fields.
	whole map[string]*orrerypb.Job
}

// disputed reports whether release 1.0.0 treats a job in an old log differently than the release that wrote the log
// did.
func disputed(j *orrerypb.Job) bool {
	return edits.FeatureOfTexts(j) != 0 || j.GetStartDeadlineNs() > 0
}

// hasDisputed reports whether any stored version of any job is [disputed].
func hasDisputed(t *kv.Tx) (found bool) {
	record := new(orrerypb.JobRecord)
	t.Scan(records.Definitions.Prefix, "", func(_, value string) bool {
		records.Decode(value, record)
		found = disputed(record.Job)
		return !found
	})
	return found
}

// needsTwin reports whether a twin must be created before an entry is applied, because release 1.0.0 may compute a
// different state from this entry on.
func (s *State) needsTwin(e *orrerypb.Entry) bool {
	if s.twin != nil || !feature.Has(s.data.Offers, feature.Replay) || s.data.NoHistory || s.data.Has(feature.Ungated) {
		return false
	}
	return s.hasDisputedJob || slices.ContainsFunc(e.Commands, func(c *orrerypb.Command) bool {
		return disputed(c.GetPutJob().GetJob()) || hasLaterFields(&s.data, c)
	})
}

// beginTwin creates the twin as a copy of the current state.
func (s *State) beginTwin() {
	content, err := records.NewMap()
	must(err)
	s.data.KV.View(func(from *kv.Tx) {
		content.Update(func(to *kv.Tx) {
			from.Scan("", "", func(key, value string) bool {
				to.Put(key, value)
				return true
			})
		})
	})
	s.twin = &twin{
		State:     &State{data: txn.State{Offers: s.data.Offers, IsTwin: true}},
		ownLacks:  map[string]int64{},
		twinLacks: map[string]int64{},
		whole:     map[string]*orrerypb.Job{},
	}
	s.twin.adopt(content, s.data.Index, s.data.Term)
}

// endTwin discards the twin, if there is one.
func (s *State) endTwin() {
	if s.twin != nil {
		s.twin.data.KV.Retire()
		s.twin = nil
	}
}

// restartReplay discards what was learned from replaying the log, after a snapshot has replaced the state. Only the
// dropped writes given to [State.RecallDropped] carry over.
func (s *State) restartReplay() {
	s.endTwin()
	s.data.DroppedWrites = s.recalled
	s.recalled = nil
}

// executeTwice executes an entry in the server's own state and in the twin, and notes the writes that took effect in
// only one of them. If the entry raises the version to 6 or later, one of the two states is discarded, and an event
// reports each write that is lost with it.
func (s *State) executeTwice(e *orrerypb.Entry) ([]*orrerypb.Answer, []*orrerypb.Event) {
	t := s.twin
	t.data.Index = s.data.Index
	t.data.Term = s.data.Term
	answers, events := s.execute(e.Commands)
	twinAnswers, twinEvents := t.execute(e.Commands)
	for i, c := range e.Commands {
		own := s.tookEffect(answers[i])
		other := s.tookEffect(twinAnswers[i])
		cut := hasLaterFields(&s.data, c)
		trackMissingWrites(t.twinLacks, c, other, own)
		// A write that the own state refuses with any code but Unavailable was refused by the earlier release too, so
		// it was never confirmed.
		trackMissingWrites(t.ownLacks, c, own, other && check.Code(answers[i].Code) == check.Unavailable)
		for _, name := range upgrade.ReplacedJobs(c) {
			if own {
				delete(t.whole, name)
			}
			if own && cut && len(t.whole) < droppedKept {
				t.whole[name] = c.GetPutJob().GetJob()
				t.ownLacks[name] = c.AtNs
			}
		}
	}
	if !s.data.Has(feature.Ungated) {
		return answers, events
	}
	dropped := t.droppedWrites(s, t.State, t.ownLacks)
	if slices.ContainsFunc(e.Commands, isRaiseByVersion6) {
		dropped = t.droppedWrites(t.State, s, t.twinLacks)
		answers, events = twinAnswers, twinEvents
		own := s.data.KV
		s.adopt(t.data.KV, s.data.Index, s.data.Term)
		t.data.KV = own // for endTwin to release
	}
	s.endTwin()
	for _, d := range dropped {
		events = append(events, &orrerypb.Event{
			Kind:  EventWriteDropped,
			Index: s.data.Index,
			Nth:   uint32(len(events)),
			AtNs:  d.AtNs,
			Job:   d.Job,
		})
	}
	if !s.data.Has(feature.Replay) {
		s.data.DroppedWrites = bounded(dropped)
	}
	return answers, events
}

// tookEffect reports whether an answer is that of a change made by the current entry, and not the stored answer to a
// retry.
func (s *State) tookEffect(a *orrerypb.Answer) bool { return a.Changed && a.Index == s.data.Index }

// isRaiseByVersion6 reports whether release 1.0.0 proposed a command to raise the version to 6. Later releases also set
// Offered.
func isRaiseByVersion6(c *orrerypb.Command) bool {
	return c.GetRaiseVersion().GetVersion() == feature.Ungated.Version() && c.GetRaiseVersion().GetOffered() == 0
}
