package store

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Finish raises the state to version 9, and stores all that release 1.3.0 infers or migrates on first use:
//
//   - Each job has its skips, its undone work, its fired due times and the cut of its history.
//   - Each version of a job says with ordinary keys what its rules meant. Job.Rules and Job.FormerRules remain only
//     where they decide how W counts working days.
//   - Each version has the values that release 1.4.0 no longer implies, where its new defaults could make the job fail.
//   - The record "changed/NAME" has a line for each such key of the current version, and for each meaning that no key
//     can keep: a kind, and the key that it is about.
//
// Servers have their snapshots at different entries, and must get the same result. So Finish takes its time and its
// index from the records alone.
func (s *State) Finish(progress func(done, total int)) error {
	index := s.data.Index
	defer func() { s.data.Index = index }()
	s.data.Index = s.highestIndex() + 1
	if s.data.Meta.Version < Version {
		s.data.DeclaredVersion = Version
		answers, _ := s.executeEntry(&orrerypb.Entry{Commands: []*orrerypb.Command{{
			AtNs: s.data.Meta.LastAtNs,
			Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: Version, Offered: Version}},
		}}})
		if !answers[0].Changed {
			return fmt.Errorf("raise the state to version %d: %s", Version, answers[0].Text)
		}
	}
	var uids []uint64
	s.data.KV.View(func(t *kv.Tx) { uids = records.AllIDs(t, records.Jobs.Prefix) })
	done := 0
	for some := range slices.Chunk(uids, 2000) { // a transaction keeps each job that it has read
		s.update(func(tx *txn.Tx) {
			for _, uid := range some {
				finishJob(tx, uid)
			}
		})
		done += len(some)
		progress(done, len(uids))
	}
	return nil
}

// highestIndex returns the highest log index that a record names.
func (s *State) highestIndex() uint64 {
	meta := s.data.Meta
	highest := max(meta.ClockSet, meta.ZoneSet, meta.HeadsWanted)
	s.data.KV.View(func(t *kv.Tx) {
		for prefix, index := range map[string]protowire.Number{
			records.Definitions.Prefix: peek.FieldOf((*orrerypb.JobRecord)(nil), "index"),
			records.Executions.Prefix:  peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "closed_index"),
		} {
			t.Scan(prefix, "", func(_, value string) bool {
				highest = max(highest, peek.Number(value, index))
				return true
			})
		}
	})
	return highest
}

// update runs f as one transaction, at the time of the latest command.
func (s *State) update(f func(*txn.Tx)) {
	tx := txn.New(&s.data, nil)
	tx.At = s.data.Meta.LastAtNs
	s.data.KV.Update(func(t *kv.Tx) {
		tx.KV = t
		f(tx)
		tx.Flush()
	})
	tx.CommitCaches()
}

func finishJob(tx *txn.Tx, uid uint64) {
	j := tx.Job(uid)
	if j == nil {
		return // an earlier job was the last to need it
	}
	if j.Def != nil {
		finishHistory(tx, j)
	}
	if j.Def != nil && !j.Deleted {
		changes := slices.Concat(lostMeanings(tx, j), writtenKeys(tx, j.Def), unreachableResults(tx, j.Def.Job))
		if len(changes) > 0 {
			tx.KV.Put("changed/"+j.Name, strings.Join(changes, "\n"))
		}
		if !j.Disabled && slices.ContainsFunc(changes, func(c string) bool { return strings.HasPrefix(c, "param ") }) {
			edits.Disable(tx, j)
		}
	}
	rewriteVersions(tx, j)
}

// finishHistory runs the migrations that wait for a job's first use. Most jobs of a large state need none.
func finishHistory(tx *txn.Tx, j *txn.Job) {
	if j.Kept > 0 {
		history.MigrateSkips(tx, j)
	}
	if j.LastOutcome != 0 || j.Trouble != 0 {
		owed.MigrateJob(tx, j)
	}
	if !j.FiredKnown && j.LastDecidedNs != 0 {
		dues.BeginDecision(tx, j)
		tx.SaveJob(j)
	}
	if j.Cut == nil {
		record := func(id uint64) *orrerypb.ExecutionRecord { return owed.ExecutionRecord(tx, id) }
		if cut := history.PresumedCut(tx.KV, j.JobState, j.Def, record); proto.Size(cut) > 0 {
			j.Cut = cut
			tx.SaveJob(j)
		}
	}
}

// lostMeanings returns the meanings of a job's current version that no key can keep.
func lostMeanings(tx *txn.Tx, j *txn.Job) (lines []string) {
	def := j.Def.Job
	if def.Rules != 0 {
		for _, c := range job.RuleChanges(def, def.Rules) {
			switch {
			case c.Keep != "", c.Key == "schedule", c.Key == "executor":
			case c.Key == "max_parallel", c.Key == "parallel":
				lines = append(lines, "limit "+c.Key)
			default:
				lines = append(lines, "output "+c.Key)
			}
		}
	}
	if def.Elsewhere() && tx.State.IsLegacy(tx.KV, j.Def.Record) {
		lines = append(lines, "elsewhere executor")
	}
	if def.Legacy {
		for _, c := range def.LegacyChanges() {
			if strings.HasPrefix(c.Now, "{{param") {
				lines = append(lines, "param "+c.Option)
			}
		}
	}
	return lines
}

// writtenKeys returns a line for each field that [withKeys] changes in a definition.
func writtenKeys(tx *txn.Tx, def *defs.Definition) (lines []string) {
	unlimited := isUnlimited(tx, def)
	if def.Job.Rules == 0 && !def.Job.Legacy && !unlimited {
		return nil
	}
	before, after := def.Record.Job.ProtoReflect(), withKeys(def.Record.Job, unlimited).ProtoReflect()
	for _, name := range []protoreflect.Name{"executor", "executor_config", "processors", "params", "each", "parallel", "resource_queue"} {
		if field := before.Descriptor().Fields().ByName(name); !before.Get(field).Equal(after.Get(field)) {
			lines = append(lines, "key "+string(name))
		}
	}
	return lines
}

// isUnlimited reports whether any number of a job's due times may wait for resources.
func isUnlimited(tx *txn.Tx, def *defs.Definition) bool {
	return len(def.Job.Uses) > 0 && tx.State.RulesOf(def.Record) == schedule.Rules6
}

// rewriteVersions replaces each kept version of a job by one with the same meaning and the same number.
func rewriteVersions(tx *txn.Tx, j *txn.Job) {
	var rewritten []*orrerypb.JobRecord // stored last: whether a version is legacy depends on the one before it
	for _, version := range records.AllIDs(tx.KV, records.Definitions.Of(j.Uid)) {
		def := tx.State.Definition(tx.KV, j.Uid, version)
		if def.Record.DatesMoved && version == j.Version {
			def = defs.FinishingMonth(tx.State.Catalog, tx.State.WithSchedule(tx.KV, j.Uid, version), j.JobState)
		}
		unlimited := isUnlimited(tx, def)
		next := def.Record.Job
		if def.Job.Rules != 0 || def.Job.Legacy || unlimited {
			next = withKeys(next, unlimited)
		}
		if next = withFormerDefaults(next); next == def.Record.Job {
			continue
		}
		record := load.Definition(tx.KV, j.Uid, version)
		record.Job = next
		rewritten = append(rewritten, record)
	}
	for _, record := range rewritten {
		life.KeepApprovals(tx, j, tx.State.Define(record))
		tx.KV.Put(records.Definitions.Key(j.Uid, record.Version), records.Encode(record))
	}
}

// withKeys returns a definition that says with ordinary keys what its rules and its flag legacy mean. For unlimited,
// see [isUnlimited].
func withKeys(stored *orrerypb.Job, unlimited bool) *orrerypb.Job {
	j, w := wire.ToJob(stored), proto.CloneOf(stored)
	if j.Legacy {
		translated := wire.FromJob(j.Translated())
		w.ExecutorConfig, w.Processors, w.Legacy = translated.ExecutorConfig, translated.Processors, false
	}
	isScheduled := j.Schedule != "" && j.Schedule != "@manually"
	if unlimited && isScheduled && j.StartDeadline == 0 && j.ResourceQueue == 0 {
		w.ResourceQueue = 10_000
	}
	for _, c := range job.RuleChanges(j, j.Rules) {
		switch {
		case c.Keep == "slash: allow":
			name := strings.TrimPrefix(c.Key, "params.")
			param := w.Params[name]
			if param == nil {
				param = w.Each.Params[name]
			}
			param.Slash = uint32(job.SlashAllow)
		case c.Keep == "parallel: 100%":
			w.Parallel, w.ParallelPercent = 100, true
		case c.Key == "executor":
			w.Executor = option.PluginKubernetes
		}
	}
	if !job.CountsWorkingDates(j) {
		w.Rules, w.FormerRules, w.FormerUntil = 0, 0, 0
	}
	return w
}
