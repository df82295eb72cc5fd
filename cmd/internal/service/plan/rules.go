package plan

import (
	"cmp"
	"fmt"
	"reflect"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A job's rules number says which release's semantics the job has. An edit keeps the stored number even if the file
// omits it, and keeps the stored keys that the client is too old to know. [writer.complete] adds the number and those
// keys to every submitted job before validation.

// writer holds what is needed to complete submitted jobs before they are stored: the client that submits them, and the
// cluster's settings and members.
type writer struct {
	client  *gateway.Client
	catalog gateway.Catalog
	members roster
}

// complete adds to j what j inherits from the stored job: the rules number, the legacy flag, and the keys that an old
// client cannot send. An error means that the stored job could not be read. The caller must not write j then, because
// the job's meaning could change.
func (w writer) complete(j *api.Job, stored *storedJob) error {
	if mayMeanPlugin(j) {
		j.Rules = w.rulesOfKubernetes(j, stored.view())
	}
	j.Amend(w.catalog.Config, func(sent job.Job) (job.Job, bool) {
		j := sent
		if w.client.IsOld() {
			j = job.WithNewerKeys(j, gateway.DefinitionOf(stored.view()))
		}
		if w.client.DropsVersion9Keys() {
			j = job.WithVersion9Keys(j, gateway.DefinitionOf(stored.view()))
		}
		if stored.passesOnLegacy && !j.Legacy {
			j.Legacy = job.InheritsLegacy(j, gateway.DefinitionOf(stored.view()))
		}
		j.Rules = w.rulesOf(j, stored)
		inherits := j.Legacy != sent.Legacy || j.Rules != sent.Rules
		return j, w.client.IsOld() || w.client.DropsVersion9Keys() || inherits
	})
	return stored.err
}

// rulesOf returns the rules number for a submitted job, which selects the release whose semantics apply. The result is
// 0 if the current rules apply, or if the job means the same under all rules.
func (w writer) rulesOf(j job.Job, stored *storedJob) schedule.Rules {
	var fresh schedule.Rules
	switch {
	case !w.catalog.Has(feature.Rules): // during an upgrade, the state can only assign its oldest server's rules
		return cmp.Or(j.Rules, gateway.DefinitionOf(stored.view()).Rules)
	case w.client.IsOld():
		fresh = schedule.Rules7
	}
	return job.InheritedRules(j, stored.versions, fresh)
}

// unrestorable returns a warning for an old client if a job's versions, given latest first, differ in keys that the
// client does not know. That client's `orrery job restore` cannot restore such keys: it reads a version and sends it
// back as an ordinary edit, without them.
func unrestorable(versions []*orrerypb.JobRecord) []string {
	current := wire.ToJob(versions[0].GetJob())
	lacks := func(a, b job.Job) bool { return !reflect.DeepEqual(a, job.WithNewerKeys(a, b)) }
	for _, record := range versions[1:] {
		former := wire.ToJob(record.GetJob())
		hasOtherRules := schedule.OrCurrent(former.Rules) != schedule.OrCurrent(current.Rules)
		if hasOtherRules || former.Approval != current.Approval || lacks(former, current) || lacks(current, former) {
			return []string{"its versions differ in keys that this client does not know, such as approval or rules: " +
				"upgrade the client to see and restore those keys"}
		}
	}
	return nil
}

// movedDates returns a warning if a change of the job's rules number moves a due time within a year, because releases
// count working days differently. The warning names the first date that moves.
func movedDates(stored *orrerypb.JobView, j job.Job, cfg job.ClusterConfig, now time.Time) []string {
	former := gateway.DefinitionOf(stored)
	if !job.CountsWorkingDates(former) || schedule.OrCurrent(former.Rules) == schedule.OrCurrent(j.Rules) {
		return nil
	}
	j.Former = job.Replacing(j, former, cfg, now)
	kept := j
	kept.Rules = former.Rules
	kept.Former = former.Former
	before, after, differs := job.FirstMove(kept, j, cfg, now)
	if !differs {
		return nil
	}
	return []string{fmt.Sprintf("schedule: with these rules, the execution of %s moves to %s", before, after)}
}

// inheritHolds copies the "holds" key, which says what work a pause stops, from the stored pause into a submitted pause
// of jobs that omits the key. It does so only if the stored pause is from release 1.0.0, whose default was different,
// or if the client is too old to know the key.
func inheritHolds(c *gateway.Client, k gateway.Catalog, n *api.Named) {
	stored := k.Record(api.KindPause, n.Pause)
	if stored == nil || n.Holds != "" || len(n.Members) > 0 {
		return
	}
	if c.IsOld() || stored.GetRules() == uint32(schedule.Rules6) {
		n.Holds = api.FromNamed(stored.GetNamed()).Holds
	}
}

// isStoredCalendar reports whether n equals the stored calendar of the same name, apart from its scope. An unchanged
// calendar stays valid, even if today's validation would refuse one of its dates.
func isStoredCalendar(k gateway.Catalog, n api.Named) bool {
	stored := k.Record(api.KindCalendar, n.Calendar).GetNamed()
	if stored == nil {
		return false
	}
	n.Scope = stored.GetScope()
	return api.FromNamed(stored).ChangesTo(n) == nil
}
