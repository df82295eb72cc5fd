package store

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// The release with version 6 applied some of its rules to earlier entries too. It refused jobs for
// their texts, and then gave later jobs and executions other ids. Its own entries refer to those
// ids, so a log that it has continued only fits the state that it computed.
//
// Whether that release has continued a log shows only later. So from the first job that it treats
// differently, a server applies each entry to a second state as well, the twin, by that release's
// rules, until the version is raised. If that release raised the version, the cluster has been
// running on the twin, so the twin stays. Confirmed writes that only the discarded state has are
// reported: see dropped.go.

// executeEntry executes an entry, in the twin as well if there must be one.
func (s *State) executeEntry(e *orrerypb.Entry) ([]*orrerypb.Answer, []*orrerypb.Event) {
	if s.needsTwin(e) {
		s.beginTwin()
	}
	if s.twin != nil {
		return s.executeTwice(e)
	}
	return s.execute(e.Commands)
}

// restartReplay forgets the log so far, after a snapshot was restored.
func (s *State) restartReplay() {
	s.endTwin()
	s.data.Dropped = s.recalled
	s.recalled = nil
}

// twin is the second state.
type twin struct {
	*State

	// When each job was last written in only one of the states, by the state that lacks that write.
	ownLacks, twinLacks map[string]int64

	// The jobs as their users wrote them, if the first state has them without fields: see State.asProposed.
	whole map[string]*orrerypb.Job
}

// disputed reports whether the release with version 6 treats a job differently below that version.
func disputed(j *orrerypb.Job) bool {
	return edits.FeatureOfTexts(j) != 0 || j.GetStartDeadlineNs() > 0
}

// hasDisputed reports whether the records contain a disputed version of a job.
func hasDisputed(t *kv.Tx) (found bool) {
	record := new(orrerypb.JobRecord)
	t.Scan(records.Definitions.Prefix, "", func(_, value string) bool {
		records.Decode(value, record)
		found = disputed(record.Job)
		return !found
	})
	return found
}

// needsTwin reports whether the second state must begin before an entry.
func (s *State) needsTwin(e *orrerypb.Entry) bool {
	if s.twin != nil || !feature.Has(s.data.Offers, feature.Replay) || s.data.NoHistory || s.data.Has(feature.Ungated) {
		return false
	}
	return s.hasDisputedJob || slices.ContainsFunc(e.Commands, func(c *orrerypb.Command) bool {
		return disputed(c.GetPutJob().GetJob()) || hasLaterFields(&s.data, c)
	})
}

// beginTwin copies the state.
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

// endTwin drops the second state, if there is one.
func (s *State) endTwin() {
	if s.twin != nil {
		s.twin.data.KV.Retire()
		s.twin = nil
	}
}

// executeTwice executes an entry in both states. If it raises them to version 6 or later, one stays.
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
		track(t.twinLacks, c, other, own)
		// If this state has refused a write for good, so has the earlier release.
		track(t.ownLacks, c, own, other && orrery.Code(answers[i].Code) == orrery.Unavailable)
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
	dropped := t.compareJobs(s, t.State, t.ownLacks)
	if slices.ContainsFunc(e.Commands, isRaiseByVersion6) {
		dropped = t.compareJobs(t.State, s, t.twinLacks)
		answers, events = twinAnswers, twinEvents
		own := s.data.KV
		s.adopt(t.data.KV, s.data.Index, s.data.Term)
		t.data.KV = own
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
		s.data.Dropped = bounded(dropped)
	}
	return answers, events
}

// tookEffect reports whether a command of the current entry has changed the state.
func (s *State) tookEffect(a *orrerypb.Answer) bool { return a.Changed && a.Index == s.data.Index }

func isRaiseByVersion6(c *orrerypb.Command) bool {
	return c.GetRaiseVersion().GetVersion() == feature.Ungated.Version() && c.GetRaiseVersion().GetOffered() == 0
}

// track updates the writes that a state lacks. here says whether the command took effect in that
// state, and there whether it did in the other.
func track(lacks map[string]int64, c *orrerypb.Command, here, there bool) {
	names := upgrade.ReplacedJobs(c)
	switch {
	case here:
		for _, name := range names {
			delete(lacks, name)
		}
	case there && len(lacks) < droppedTracked:
		if toggle := c.GetSetEnabled(); toggle != nil {
			names = append(names, toggle.Name)
		}
		for _, name := range names {
			lacks[name] = c.AtNs
		}
	}
}

// compareJobs returns, by job, the writes that the state kept lacks, if they make a difference.
func (t *twin) compareJobs(kept, other *State, lacks map[string]int64) (dropped []*orrerypb.DroppedWrite) {
	for _, name := range slices.Sorted(maps.Keys(lacks)) {
		confirmed := proto.CloneOf(other.currentJob(name))
		if whole := t.whole[name]; whole != nil {
			confirmed = whole
		} else if confirmed != nil && kept == t.State {
			confirmed.Legacy = true // an earlier release wrote it
		}
		if !upgrade.SameDefinition(kept.currentJob(name), confirmed) {
			dropped = append(dropped, &orrerypb.DroppedWrite{
				Job:        name,
				AtNs:       lacks[name],
				Deleted:    confirmed == nil,
				Definition: confirmed,
			})
		}
	}
	return dropped
}

// currentJob returns the current definition of a job, or nil.
func (s *State) currentJob(name string) *orrerypb.Job {
	if def, _ := s.InForce(name); def != nil {
		return def.Record.Job
	}
	return nil
}
