package leader

import (
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Watched is a trigger on files or on a message broker, which members watch, with the current version of its job.
type Watched struct {
	*defs.Definition
	Watch *orrerypb.WatchedTrigger

	// Hash changes when the job or a secret of the trigger is written, and after a restore. It covers the times of the
	// writes and not their content, so masking the secrets in a recording does not change it.
	Hash uint64
}

// Watches returns all triggers on files and message brokers, with their sealed secrets, ordered by the uid of their
// job. A drill has none, since they are those of production.
func Watches(s *txn.State) (all []Watched) {
	if s.Meta.Restored.GetDrill() {
		return nil
	}
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Watches.Prefix, "", func(key, _ string) bool {
			j, i := load.Job(t, records.Watches.Owner(key)), records.LastNumber(key)
			def := s.WithSchedule(t, j.Uid, j.Version)
			written := records.Instant(def.Record.UpdatedNs) + records.Number(j.Version)
			for _, name := range def.Job.Triggers[i].SecretNames() {
				written += records.Instant(secrets.Load(t, name).GetSetNs())
			}
			givesBack := def.Job.Triggers[i].Kind == option.ExecutorRabbitMQ
			written += pick.If(givesBack, "gives back", "")
			if restored := s.Meta.Restored; restored != nil {
				written += records.Instant(restored.AtNs)
			}
			all = append(all, Watched{def, &orrerypb.WatchedTrigger{
				Job:        j.Name,
				FirstName:  pick.First(j.FormerNames).GetName(),
				Uid:        j.Uid,
				Trigger:    def.Record.Job.Triggers[i],
				Params:     def.Record.Job.Params,
				SinceNs:    def.Record.TriggersSinceNs[i],
				Former:     catalog.FormerTriggers(def.Record, int(i)),
				GivesBack:  givesBack,
				EachMember: def.Job.Placement(s.Config()).Targets == placement.TargetsAll,

				DoubtUntilNs:   j.DoubtUntilNs,
				FormerClusters: s.Meta.Restored.GetClusters(),
				TakenOverNs:    s.Meta.Restored.GetTakenOverNs(),
			}, snapshotfile.RecordHash(key, written)})
			return true
		})
	})
	for _, w := range all {
		w.Watch.Secrets = s.SecretsIn(w.Job.Scope(), wire.ToTrigger(w.Watch.Trigger).SecretNames(), w.Record.Admin)
	}
	return all
}
