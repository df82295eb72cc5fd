// Package proto defines the wire format of log entries, messages between members and snapshots.
// It converts them to and from the types of the domain, and contains the codec for all
// transports. It makes no decisions.
package proto

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Nanos converts a time to Unix nanoseconds; the zero time is 0.
func Nanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// Time is the inverse of Nanos, in UTC.
func Time(ns int64) time.Time {
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns).UTC()
}

// FromJob converts a job to the wire.
func FromJob(j job.Job) *orrerypb.Job {
	w := &orrerypb.Job{
		Name:            j.Name,
		DisplayName:     j.DisplayName,
		Description:     j.Description,
		Owner:           j.Owner,
		OwnerEmail:      j.OwnerEmail,
		Schedule:        j.Schedule,
		Timezone:        j.Timezone,
		Gap:             uint32(j.DST.Gap),
		Repeat:          uint32(j.DST.Repeat),
		StartsAtNs:      Nanos(j.StartsAt),
		ExpiresAtNs:     Nanos(j.ExpiresAt),
		Disabled:        j.Disabled,
		Ephemeral:       j.Ephemeral,
		Tags:            j.Tags,
		Targets:         uint32(j.Targets),
		Metadata:        j.Metadata,
		Labels:          j.Labels,
		Overlap:         uint32(j.Overlap),
		QueueLimit:      int64(j.QueueLimit),
		Priority:        int64(j.Priority),
		QueueKeep:       uint32(j.QueueKeep),
		MaxParallel:     int64(j.MaxParallel),
		Misfire:         uint32(j.Misfire),
		MisfireWindowNs: int64(j.MisfireWindow),
		MisfireMax:      int64(j.MisfireMax),
		TimeoutNs:       int64(j.Timeout),
		KillGraceNs:     int64(j.KillGrace),
		StartDeadlineNs: int64(j.StartDeadline),
		DeadlineNs:      int64(j.Deadline),
		OnLost:          uint32(j.OnLost),
		Delivery:        uint32(j.Delivery),
		Join:            uint32(j.Join),
		Executor:        j.Executor,
		ExecutorConfig:  j.ExecutorConfig,
		History:         int64(j.History),
		Compat:          uint32(j.Compat),
		Needs:           fromNeeds(j.Needs),
		Days:            FromDays(j.Days),
		ForDate:         uint32(j.ForDate),
		WorkingDays:     uint32(j.WorkingDays),
		WaitFor:         fromNeeds(j.WaitFor),
		FinishBy:        j.FinishBy,
		Params:          FromParams(j.Params),
		Uses:            j.Uses,
		PauseAfter:      int64(j.PauseAfter),
		Each:            fromEach(j.Each),
		Parallel:        int64(j.Parallel.N),
		ParallelPercent: j.Parallel.Percent,
		StopAfter:       int64(j.StopAfter),
		ResourceQueue:   int64(j.ResourceQueue),
		LatestOnly:      j.LatestOnly,

		StopAfterPercent: int64(j.StopAfterPercent),
		MemberOf:         j.MemberOf,
		Approval:         fromApproval(j.Approval),
	}
	for _, step := range j.Canary {
		w.Canary = append(w.Canary, &orrerypb.CanaryStep{N: int64(step.N), Percent: step.Percent})
	}
	if j.Retry != (job.Retry{}) {
		w.Retry = fromRetry(j.Retry)
	}
	for _, t := range j.Triggers {
		w.Triggers = append(w.Triggers, FromTrigger(t))
	}
	w.Notify = fromNotify(j.Notify)
	if j.Processors != nil {
		w.Processors = make(map[string]*orrerypb.Processor, len(j.Processors))
		for name, config := range j.Processors {
			w.Processors[name] = &orrerypb.Processor{Config: config}
		}
	}
	return w
}

// ToJob is the inverse of FromJob. Unknown enumeration values are preserved for Validate to
// reject. A nil job is the zero one.
func ToJob(w *orrerypb.Job) job.Job {
	j := job.Job{
		Name:        w.GetName(),
		DisplayName: w.GetDisplayName(),
		Description: w.GetDescription(),
		Owner:       w.GetOwner(),
		OwnerEmail:  w.GetOwnerEmail(),
		Schedule:    w.GetSchedule(),
		Timezone:    w.GetTimezone(),
		DST: schedule.DST{
			Gap:    schedule.GapRule(narrow(w.GetGap())),
			Repeat: schedule.RepeatRule(narrow(w.GetRepeat())),
		},
		StartsAt:         Time(w.GetStartsAtNs()),
		ExpiresAt:        Time(w.GetExpiresAtNs()),
		Disabled:         w.GetDisabled(),
		Ephemeral:        w.GetEphemeral(),
		Tags:             w.GetTags(),
		Targets:          placement.Targets(narrow(w.GetTargets())),
		Metadata:         w.GetMetadata(),
		Labels:           w.GetLabels(),
		Overlap:          job.Overlap(narrow(w.GetOverlap())),
		QueueLimit:       int(w.GetQueueLimit()),
		Priority:         int(w.GetPriority()),
		QueueKeep:        job.QueueKeep(narrow(w.GetQueueKeep())),
		MaxParallel:      int(w.GetMaxParallel()),
		Misfire:          schedule.Misfire(narrow(w.GetMisfire())),
		MisfireWindow:    time.Duration(w.GetMisfireWindowNs()),
		MisfireMax:       int(w.GetMisfireMax()),
		Retry:            toRetry(w.GetRetry()),
		Timeout:          time.Duration(w.GetTimeoutNs()),
		KillGrace:        time.Duration(w.GetKillGraceNs()),
		StartDeadline:    time.Duration(w.GetStartDeadlineNs()),
		Deadline:         time.Duration(w.GetDeadlineNs()),
		OnLost:           job.OnLost(narrow(w.GetOnLost())),
		Delivery:         job.Delivery(narrow(w.GetDelivery())),
		Join:             job.Join(narrow(w.GetJoin())),
		Executor:         w.GetExecutor(),
		ExecutorConfig:   w.GetExecutorConfig(),
		History:          int(w.GetHistory()),
		Notify:           toNotify(w.GetNotify()),
		Compat:           schedule.Compat(narrow(w.GetCompat())),
		Needs:            toNeeds(w.GetNeeds()),
		Days:             ToDays(w.GetDays()),
		ForDate:          schedule.ForDate(narrow(w.GetForDate())),
		WorkingDays:      schedule.WorkingDays(narrow(w.GetWorkingDays())),
		WaitFor:          toNeeds(w.GetWaitFor()),
		FinishBy:         w.GetFinishBy(),
		Params:           ToParams(w.GetParams()),
		Uses:             w.GetUses(),
		PauseAfter:       int(w.GetPauseAfter()),
		Each:             toEach(w.GetEach()),
		Parallel:         job.Parallel{N: int(w.GetParallel()), Percent: w.GetParallelPercent()},
		StopAfter:        int(w.GetStopAfter()),
		ResourceQueue:    int(w.GetResourceQueue()),
		LatestOnly:       w.GetLatestOnly(),
		StopAfterPercent: int(w.GetStopAfterPercent()),
		MemberOf:         w.GetMemberOf(),
		Approval:         ToApproval(w.GetApproval()),
	}
	for _, step := range w.GetCanary() {
		j.Canary = append(j.Canary, job.Parallel{N: int(step.GetN()), Percent: step.GetPercent()})
	}
	for _, t := range w.GetTriggers() {
		j.Triggers = append(j.Triggers, ToTrigger(t))
	}
	if w.GetProcessors() != nil {
		j.Processors = make(map[string]map[string]string, len(w.GetProcessors()))
		for name, p := range w.GetProcessors() {
			j.Processors[name] = p.GetConfig()
		}
	}
	return j
}

// narrow converts values that do not fit a byte to one that is invalid in every enumeration.
func narrow(v uint32) uint8 { return uint8(min(v, 255)) }

func fromNeeds(needs []job.Need) (w []*orrerypb.Need) {
	for _, n := range needs {
		w = append(w, &orrerypb.Need{Job: n.Job, On: uint32(n.On)})
	}
	return w
}

func toNeeds(w []*orrerypb.Need) (needs []job.Need) {
	for _, n := range w {
		needs = append(needs, job.Need{Job: n.GetJob(), On: job.NeedOn(narrow(n.GetOn()))})
	}
	return needs
}

// fromApproval returns nil for the zero value. Any setting requires the approval, so that none is lost by mistake.
func fromApproval(a job.Approval) *orrerypb.ApprovalRule {
	if a == (job.Approval{}) {
		return nil
	}
	return &orrerypb.ApprovalRule{Role: uint32(a.Role), SecondPerson: a.SecondPerson, WithinNs: int64(a.Within)}
}

// ToApproval converts the rule of an approval from the wire. nil asks for none.
func ToApproval(w *orrerypb.ApprovalRule) job.Approval {
	return job.Approval{
		Required:     w != nil,
		Role:         job.ApproverRole(narrow(w.GetRole())),
		SecondPerson: w.GetSecondPerson(),
		Within:       time.Duration(w.GetWithinNs()),
	}
}

// FromDays converts days to the wire. The zero value is nil.
func FromDays(d schedule.Days) *orrerypb.Days {
	if d.IsZero() {
		return nil
	}
	return &orrerypb.Days{Only: d.Only, Except: d.Except, Instead: uint32(d.Instead)}
}

// ToDays is the inverse of FromDays.
func ToDays(w *orrerypb.Days) schedule.Days {
	return schedule.Days{Only: w.GetOnly(), Except: w.GetExcept(), Instead: schedule.Instead(narrow(w.GetInstead()))}
}

func fromRetry(r job.Retry) *orrerypb.Retry {
	return &orrerypb.Retry{
		Max: int64(r.Max), InitialNs: int64(r.Backoff.Initial), Factor: int64(r.Backoff.Factor),
		MaxNs: int64(r.Backoff.Max), Jitter: int64(r.Backoff.Jitter), On: uint32(r.On), Node: uint32(r.Node),
	}
}

func toRetry(w *orrerypb.Retry) job.Retry {
	return job.Retry{
		Max: int(w.GetMax()), On: job.RetryOn(narrow(w.GetOn())), Node: job.RetryNode(narrow(w.GetNode())),
		Backoff: job.Backoff{
			Initial: time.Duration(w.GetInitialNs()), Factor: int(w.GetFactor()),
			Max: time.Duration(w.GetMaxNs()), Jitter: int(w.GetJitter()),
		},
	}
}

// fromNotify returns nil for the zero value.
func fromNotify(n job.Notify) *orrerypb.Notify {
	w := &orrerypb.Notify{
		On:          uint32(n.On),
		When:        uint32(n.When),
		SlowAfterNs: int64(n.SlowAfter),
		Before:      fromWebhook(n.Before),
		After:       fromWebhook(n.After),

		AlertAfterFailures: int64(n.AlertAfterFailures),
		AlertAfterNs:       int64(n.AlertAfter),
		Output:             n.Output,
	}
	if w.On == 0 && w.When == 0 && w.SlowAfterNs == 0 && w.Before == nil && w.After == nil &&
		w.AlertAfterFailures == 0 && w.AlertAfterNs == 0 && !w.Output {
		return nil
	}
	return w
}

func toNotify(w *orrerypb.Notify) job.Notify {
	return job.Notify{
		On:        job.NotifyOn(narrow(w.GetOn())),
		When:      job.News(narrow(w.GetWhen())),
		SlowAfter: time.Duration(w.GetSlowAfterNs()),
		Before:    ToWebhook(w.GetBefore()),
		After:     ToWebhook(w.GetAfter()),

		AlertAfterFailures: int(w.GetAlertAfterFailures()),
		AlertAfter:         time.Duration(w.GetAlertAfterNs()),
		Output:             w.GetOutput(),
	}
}

func fromWebhook(h job.Webhook) *orrerypb.Webhook {
	if h.URL == "" && h.Headers == nil && h.Payload == "" {
		return nil
	}
	return &orrerypb.Webhook{Url: h.URL, Headers: h.Headers, Payload: h.Payload}
}

// ToWebhook converts a webhook from the wire. nil is the zero value.
func ToWebhook(w *orrerypb.Webhook) job.Webhook {
	return job.Webhook{URL: w.GetUrl(), Headers: w.GetHeaders(), Payload: w.GetPayload()}
}

// FromConfig converts the cluster's settings to the wire.
func FromConfig(c job.ClusterConfig) *orrerypb.ClusterConfig {
	return &orrerypb.ClusterConfig{
		Zone:             c.Zone,
		LostAfterNs:      int64(c.LostAfter),
		HeartbeatEveryNs: int64(c.HeartbeatEvery),
		MisfireAfterNs:   int64(c.MisfireAfter),
		MaxClockSkewNs:   int64(c.MaxClockSkew),
		HistoryMaxBytes:  c.HistoryMaxBytes,
		HistoryMaxAgeNs:  int64(c.HistoryMaxAge),
		RequestsKept:     int64(c.RequestsKept),
		RequestsMaxAgeNs: int64(c.RequestsMaxAge),
		DkronPlacement:   c.DkronPlacement,
		Compat:           uint32(c.Compat),
		NotifyBefore:     c.Notify.Before,
		NotifyAfter:      uint32(c.Notify.After),
		NotifyWhen:       uint32(c.Notify.When),
	}
}

// ToConfig is the inverse of FromConfig. nil is the zero value.
func ToConfig(w *orrerypb.ClusterConfig) job.ClusterConfig {
	return job.ClusterConfig{
		Zone:            w.GetZone(),
		LostAfter:       time.Duration(w.GetLostAfterNs()),
		HeartbeatEvery:  time.Duration(w.GetHeartbeatEveryNs()),
		MisfireAfter:    time.Duration(w.GetMisfireAfterNs()),
		MaxClockSkew:    time.Duration(w.GetMaxClockSkewNs()),
		HistoryMaxBytes: w.GetHistoryMaxBytes(),
		HistoryMaxAge:   time.Duration(w.GetHistoryMaxAgeNs()),
		RequestsKept:    int(w.GetRequestsKept()),
		RequestsMaxAge:  time.Duration(w.GetRequestsMaxAgeNs()),
		DkronPlacement:  w.GetDkronPlacement(),
		Compat:          schedule.Compat(narrow(w.GetCompat())),
		Notify: job.ClusterNotify{
			Before: w.GetNotifyBefore(),
			After:  job.NotifyEnds(narrow(w.GetNotifyAfter())),
			When:   job.News(narrow(w.GetNotifyWhen())),
		},
	}
}

// FromResult converts the end of an attempt to the wire.
func FromResult(r execution.Result) *orrerypb.Result {
	return &orrerypb.Result{
		Succeeded:  r.Succeeded,
		ExitCode:   int64(r.ExitCode),
		Reason:     string(r.Reason),
		StartedNs:  Nanos(r.Started),
		FinishedNs: Nanos(r.Finished),
		Output:     r.Output,
		Excerpt:    r.Excerpt,
		Truncated:  r.Truncated,
		Results:    r.Results,
		Handed:     fromHanded(r.Handed),
		Cost:       FromCost(r.Cost),

		RetryAfterNs: int64(r.RetryAfter),
	}
}

// ToResult is the inverse of FromResult. nil is the zero value.
func ToResult(w *orrerypb.Result) execution.Result {
	return execution.Result{
		Succeeded: w.GetSucceeded(),
		ExitCode:  int(w.GetExitCode()),
		Reason:    execution.Reason(w.GetReason()),
		Started:   Time(w.GetStartedNs()),
		Finished:  Time(w.GetFinishedNs()),
		Output:    w.GetOutput(),
		Excerpt:   w.GetExcerpt(),
		Truncated: w.GetTruncated(),
		Results:   w.GetResults(),
		Handed:    toHanded(w.GetHanded()),
		Cost:      ToCost(w.GetCost()),

		RetryAfter: time.Duration(w.GetRetryAfterNs()),
	}
}

// FromCost converts a cost to the wire. The zero value is nil.
func FromCost(c execution.Cost) *orrerypb.Cost {
	if c == (execution.Cost{}) {
		return nil
	}
	return &orrerypb.Cost{CpuNs: int64(c.CPU), MemoryBytes: c.Memory, MemoryAtMost: c.MemoryAtMost}
}

// ToCost is the inverse of FromCost.
func ToCost(w *orrerypb.Cost) execution.Cost {
	return execution.Cost{
		CPU: time.Duration(w.GetCpuNs()), Memory: w.GetMemoryBytes(), MemoryAtMost: w.GetMemoryAtMost(),
	}
}

// FromAttempt converts an attempt and its fence to the wire.
func FromAttempt(a execution.AttemptID, f execution.Fence) *orrerypb.AttemptRef {
	return &orrerypb.AttemptRef{Execution: uint64(a.Execution), Slot: uint32(a.Slot), N: uint32(a.N), Fence: uint64(f)}
}

// ToAttempt is the inverse of FromAttempt.
func ToAttempt(w *orrerypb.AttemptRef) (execution.AttemptID, execution.Fence) {
	return execution.AttemptID{
		Execution: execution.ID(w.GetExecution()), Slot: int(w.GetSlot()), N: int(w.GetN()),
	}, execution.Fence(w.GetFence())
}

// FromDecision converts a decision about due times to the wire.
func FromDecision(d schedule.Decision) *orrerypb.Decision {
	w := &orrerypb.Decision{
		DueNs:         Nanos(d.Due),
		SkippedFromNs: Nanos(d.Skipped.From), SkippedToNs: Nanos(d.Skipped.To), SkippedReason: string(d.Skipped.Reason),
		SkippedPause: d.Skipped.Pause, NextNs: Nanos(d.Next),
	}
	for _, f := range d.Fires {
		w.Fires = append(w.Fires, &orrerypb.FireTime{DueNs: Nanos(f.Due), CatchUp: f.CatchUp, Date: int32(f.Date)})
	}
	return w
}

// ToDecision is the inverse of FromDecision. nil is the zero Decision.
func ToDecision(w *orrerypb.Decision) schedule.Decision {
	d := schedule.Decision{
		Due: Time(w.GetDueNs()),
		Skipped: schedule.Span{
			From: Time(w.GetSkippedFromNs()), To: Time(w.GetSkippedToNs()),
			Reason: execution.Reason(w.GetSkippedReason()),
			Pause:  w.GetSkippedPause(),
		},
		Next: Time(w.GetNextNs()),
	}
	for _, f := range w.GetFires() {
		d.Fires = append(d.Fires, schedule.FireTime{
			Due:     Time(f.GetDueNs()),
			CatchUp: f.GetCatchUp(),
			Date:    schedule.Date(f.GetDate()),
		})
	}
	return d
}
