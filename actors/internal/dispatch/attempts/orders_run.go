package attempts

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// refusalPause is how long an attempt that a machine could not start waits before a sick member gets it. Without the
// pause, a job with only one member would use up its refusals in milliseconds, and outlast no shortage.
const refusalPause = time.Second

// deliver sends or repeats the RunAttempt for an attempt that its member does not hold yet. If the attempt has to wait,
// deliver does nothing, and is called again by the next tick at the latest.
func (o *Orders) deliver(a *Attempt) {
	m := a.member
	switch {
	case !m.Session.Confirmed:
		return
	case a.job.StartDeadline != 0 && !o.lead.Clock.Known():
		return // the deadline cannot be computed without the cluster's time
	case a.sent && o.lead.Env.Knob(actor.KnobNeverRedeliver):
		return
	case a.sent: // the member may have started the attempt, so the checks below no longer apply
		o.lead.Env.Emit(actor.ProbeAttemptRepeated)
	case o.lead.Catalog != nil && !o.lead.Clock.Known():
		return // pauses cannot be checked without the cluster's time
	case o.members.IsPaused(m, o.members.Pauses()):
		if a.unstarted() {
			o.losses.declare(a, execution.ReasonRefused)
		} else { // an earlier leader may have sent the attempt
			o.sendCancel(a, execution.ReasonRefused)
		}
		return
	case m.Report.Outdated: // a leader of its own release has chosen it
		o.sendCancel(a, execution.ReasonRefused)
		return
	case o.table.awaitsOffer(a):
		return
	case m.Report.Sick && o.lead.Uptime() < a.pacedUntil:
		return
	case !o.table.hasRoomFor(a):
		o.table.awaitCapacity(a)
		return
	case o.table.wouldOverload(a):
		return
	default:
		o.table.setSent(a)
		if !o.members.IsSelf(m) { // messages within a member are never lost
			o.resends.Begin(o.lead.Env, a.fence)
		}
	}
	if names := a.record.GetSecrets(); len(names) > 0 {
		o.lead.Env.Send(actor.Address{Actor: actor.StoreName}, actor.ReadSecrets{
			ReplyTo: actor.DispatcherName,
			Ref:     uint64(a.fence),
			Names:   names,
			Admin:   a.record.GetAdmin(),
			Scope:   a.job.Scope(),
		})
		return
	}
	o.sendRun(a, nil)
}

// mayRevealJob reports whether an attempt's member may see the job's definition. A remote worker may see only the jobs
// that it is allowed to run, and the job's scope may have been edited since the worker was chosen.
func (o *Orders) mayRevealJob(a *Attempt) bool {
	return !a.member.IsRemote() || a.member.Roster.Remote.Takes(o.lead.Placement(a.job)) ||
		o.lead.Env.Knob(actor.KnobPlaceOnAnyWorker)
}

// SecretsRead sends the RunAttempt that has waited for its job's secrets. They are read again for each repetition of
// the order, so it always carries their current values.
func (o *Orders) SecretsRead(read actor.SecretsRead) {
	a := o.table.byFence[execution.Fence(read.Ref)]
	if a == nil || !a.sent || a.held || a.cancelling != "" || !a.member.HasSession() {
		return
	}
	o.sendRun(a, o.secretsFor(a, read.Sealed))
}

// secretsFor returns those of a job's secrets that the attempt's member may have. A remote worker gets only the secrets
// that the executor needs. With the others, it could trigger the job, read the job's broker, or forge notifications.
func (o *Orders) secretsFor(a *Attempt, sealed map[string][]byte) map[string][]byte {
	switch {
	case !a.member.IsRemote(), o.lead.Env.Knob(actor.KnobAllSecretsToWorker):
		return sealed
	case o.lead.Env.Knob(actor.KnobNoSecretsToWorker):
		return nil
	}
	needed := job.Job{Executor: a.job.Executor, ExecutorConfig: a.job.ExecutorConfig}.SecretNames()
	allowed := maps.Clone(sealed)
	maps.DeleteFunc(allowed, func(name string, _ []byte) bool { return !slices.Contains(needed, name) })
	return allowed
}

// sendRun builds an attempt's RunAttempt and sends it to the member.
func (o *Orders) sendRun(a *Attempt, secrets map[string][]byte) {
	if !o.mayRevealJob(a) {
		o.sendRunWithoutJob(a)
		return
	}
	m := a.member
	x, definition := a.execution, a.record.GetJob()
	values, err := store.ValuesOfSlot(a.job, x, a.item)
	if err != nil {
		o.failUnsent(a, err)
		return
	}
	run := &orrerypb.RunAttempt{
		Term:           o.lead.Term,
		Session:        m.Session.ID,
		Incarnation:    a.incarnation,
		Admission:      a.admission,
		Attempt:        a.ref(),
		Job:            x.GetJobName(),
		Uid:            x.GetUid(),
		CreatedNs:      restore.FirstCreatedNs(x),
		DueNs:          x.GetDueNs(),
		Date:           x.GetDate(),
		Cause:          x.GetCause(),
		Executor:       definition.GetExecutor(),
		ExecutorConfig: a.job.ExecutorConfig,
		Processors:     definition.GetProcessors(),
		Parents:        x.GetParents(),
		HandOver:       x.GetHandOver(),
		TimeoutNs:      int64(a.job.Timeout),
		KillGraceNs:    int64(a.job.KillGrace),
		Exclusive:      a.job.Delivery == job.DeliveryExclusive,
		Restartable:    a.restartable,
		LostBefore:     o.table.lostPods.before(a, o.lead.Uptime()),
		Params:         wire.FromGiven(values.Given()),
		Secrets:        secrets,
		StartByNs:      o.startDeadlineNs(a),
		Confinement:    wire.FromConfinement(o.lead.Catalog.Confinement(a.job).On(m.Candidate())),
		SlashParams:    job.SlashParams(*a.job),
		KeepsHistory:   a.job.History != job.NoHistory,
		ArchivesOutput: o.lead.Archives && a.job.History != job.NoHistory,
	}
	run.Index, run.Total = store.PositionOf(x, a.id.Slot, a.item)
	o.members.Send(m, run)
}

// sendRunWithoutJob sends a RunAttempt that no member can start. The answer says whether the attempt has started
// before.
func (o *Orders) sendRunWithoutJob(a *Attempt) {
	o.members.Send(a.member, &orrerypb.RunAttempt{
		Term:        o.lead.Term,
		Session:     a.member.Session.ID,
		Incarnation: a.incarnation,
		Admission:   a.admission,
		Attempt:     a.ref(),
		Confinement: wire.FromConfinement(placement.Nowhere()),
	})
}

// failUnsent reports a failure in the member's name, for an attempt whose values do not fit the job's parameters. Every
// leader gets the same error, so none has sent the attempt. It thus has no stray that a takeover could be waiting for.
func (o *Orders) failUnsent(a *Attempt, err error) {
	arrival, _ := o.results.Receive(&orrerypb.AttemptDone{
		Member:    a.member.Name,
		Admission: a.admission,
		Attempt:   a.ref(),
		Result:    &orrerypb.Result{Reason: string(execution.ReasonParameters), Output: []byte(err.Error())},
	})
	o.results.Enqueue(arrival)
}

// startDeadlineNs returns by when the member must start an attempt, on the member's boot-time clock, or 0 if there is
// no deadline. Retries, backfills and fan-outs get none.
func (o *Orders) startDeadlineNs(a *Attempt) int64 {
	limit, x := a.job.StartDeadline, a.execution
	if limit == 0 || a.id.N > 1 || x.GetBackfill() != 0 || x.GetProgress() != nil {
		return 0
	}
	from := wire.Time(x.GetCreatedNs())
	switch execution.CauseKind(x.GetCause()) {
	case execution.CauseScheduled, execution.CauseCatchUp, execution.CauseBooking:
		from = wire.Time(x.GetDueNs())
	}
	deadline, known := o.clocks.MemberBootAt(a.member, from.Add(limit))
	if !known {
		return 0
	}
	return max(1, int64(deadline))
}
