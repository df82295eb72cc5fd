package blackbox

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// This file reads definitions from the log. Enumerations are there by their positions.

func word[W ~string](position uint32, words ...W) W { return words[position] }

// news has the lists of notifications that a scenario can name, by their bits.
var news = map[uint32]scenario.News{
	1: scenario.NewsFailure, 2: scenario.NewsRecovery, 4: scenario.NewsMissed, 8: scenario.NewsSlow, 15: scenario.NewsAll,
}

var shifts = []scenario.Shift{"", scenario.Previous, scenario.Next}

func (ns *numberedScheduler) jobOf(w *orrerypb.Job) scenario.Job {
	retry := w.GetRetry()
	notify := w.GetNotify()
	each := w.GetEach()
	j := scenario.Job{
		Name:      w.GetName(),
		Schedule:  ns.scheduleOf(w),
		Zone:      w.GetTimezone(),
		Days:      daysOf(w.GetDays()),
		ForDate:   word(w.GetForDate(), shifts...),
		Gap:       word(w.GetGap(), "", scenario.GapSkip),
		Repeat:    word(w.GetRepeat(), "", scenario.RepeatLast, scenario.RepeatBoth),
		StartsAt:  ns.time(w.GetStartsAtNs()),
		Expires:   ns.time(w.GetExpiresAtNs()),
		Disabled:  w.GetDisabled(),
		Ephemeral: w.GetEphemeral(),
		WaitsFor:  needsOf(w.GetWaitFor()),
		FinishBy:  w.GetFinishBy(),
		Elsewhere: w.GetExecutor() == "elsewhere",

		On:         placesOf(w.GetTags()),
		Everywhere: w.GetTargets() == 1,
		Scope:      w.GetMetadata()["orrery/scope"],
		Su:         w.GetExecutorConfig()["su"],
		Priority:   int(w.GetPriority()),
		Compat:     word(w.GetCompat(), "", scenario.CompatNone, scenario.CompatDkron),

		Each: scenario.Each{
			Name:   each.GetName(),
			Items:  each.GetList(),
			From:   each.GetFrom(),
			Shards: int(each.GetShards()),
		},
		Parallel:  scenario.Parallel{N: int(w.GetParallel()), Percent: w.GetParallelPercent()},
		StopAfter: int(w.GetStopAfter()),

		StopAfterPercent: int(w.GetStopAfterPercent()),
		MemberOf:         w.GetMemberOf(),
		Approval: scenario.Approval{
			Required:     w.GetApproval() != nil,
			SecondPerson: w.GetApproval().GetSecondPerson(),
			Within:       time.Duration(w.GetApproval().GetWithinNs()),
		},

		Overlap:       word(w.GetOverlap(), "", scenario.OverlapSkip, scenario.OverlapQueue, scenario.OverlapReplace),
		QueueLimit:    int(w.GetQueueLimit()),
		QueueKeep:     word(w.GetQueueKeep(), "", scenario.KeepLatest),
		MaxParallel:   int(w.GetMaxParallel()),
		Misfire:       word(w.GetMisfire(), "", scenario.MisfireSkip, scenario.MisfireAll),
		MisfireWindow: time.Duration(w.GetMisfireWindowNs()),
		MisfireMax:    int(w.GetMisfireMax()),
		Timeout:       time.Duration(w.GetTimeoutNs()),
		KillGrace:     time.Duration(w.GetKillGraceNs()),
		StartDeadline: time.Duration(w.GetStartDeadlineNs()),
		Deadline:      time.Duration(w.GetDeadlineNs()),

		History:       int(w.GetHistory()),
		Retries:       int(retry.GetMax()),
		PauseAfter:    int(w.GetPauseAfter()),
		LatestOnly:    w.GetLatestOnly(),
		ReadsDate:     strings.Contains(fmt.Sprint(w.GetExecutorConfig()), "ORRERY_DATE"),
		ResourceQueue: int(w.GetResourceQueue()),
		WorkingDays:   word(w.GetWorkingDays(), "", scenario.WorkingStarts, scenario.WeekdayStarts),
		RetryOn:       word(retry.GetNode(), "", scenario.RetryOnSame, scenario.RetryOnDifferent),
		RetryAfter:    word(retry.GetOn(), "", scenario.RetryAfterFailure, scenario.RetryAfterLoss),
		Backoff: scenario.Backoff{
			Initial: time.Duration(retry.GetInitialNs()),
			Factor:  int(retry.GetFactor()),
			Max:     time.Duration(retry.GetMaxNs()),
			Jitter:  scenario.Chance(retry.GetJitter() * 1000),
		},
		OnLost:   word(w.GetOnLost(), "", scenario.LostFails, scenario.LostWaits),
		Delivery: word(w.GetDelivery(), "", scenario.Exclusive, scenario.AtLeastOnce),

		SlowAfter:    time.Duration(notify.GetSlowAfterNs()),
		NotifyBefore: notify.GetBefore().GetUrl() != "",
	}
	if notify.GetAfter().GetUrl() != "" && notify.GetWhen() == 0 {
		j.NotifyOn = word(
			notify.GetOn(), scenario.NotifyAlways, scenario.NotifyAlways, scenario.NotifyFailure, scenario.NotifyNever,
		)
	}
	if name, isSecret := strings.CutPrefix(notify.GetBefore().GetUrl(), "secret://"); isSecret {
		j.NotifySecret = name
	}
	for variable := range strings.SplitSeq(w.GetExecutorConfig()["env"], ",") {
		if _, name, isSecret := strings.Cut(variable, "=secret://"); isSecret {
			j.Secrets = append(j.Secrets, name)
		}
	}
	for _, batch := range w.GetCanary() {
		j.Canary = append(j.Canary, scenario.Parallel{N: int(batch.GetN()), Percent: batch.GetPercent()})
	}
	for _, trigger := range w.GetTriggers() {
		if topic := trigger.GetOptions()["topic"]; topic != "" {
			j.Listens = topic
		} else { // of other kinds, the reference only asks whether there is one
			j.Watches = cmp.Or(trigger.GetOptions()["file"], trigger.GetKind())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.GetParams())) {
		j.Params = append(j.Params, scenario.Param{
			Name:    name,
			Default: w.GetParams()[name].GetDefault(),
			From:    w.GetParams()[name].GetFrom(),
		})
	}
	for _, name := range slices.Sorted(maps.Keys(w.GetUses())) {
		j.Uses = append(j.Uses, scenario.Pair{Name: name, Value: strconv.FormatInt(w.GetUses()[name], 10)})
	}
	return j
}

func (ns *numberedScheduler) scheduleOf(w *orrerypb.Job) scenario.Schedule {
	kind, argument, _ := strings.Cut(w.GetSchedule(), " ")
	if every, err := time.ParseDuration(argument); kind == "@every" && err == nil {
		return scenario.Schedule{Kind: scenario.Every, Every: every}
	}
	if at, err := time.Parse(time.RFC3339Nano, argument); kind == "@at" && err == nil {
		return scenario.Schedule{Kind: scenario.AtOnce, At: at.Sub(ns.ref.Start)}
	}
	switch {
	case len(w.GetNeeds()) > 0:
		return scenario.Schedule{
			Kind:  scenario.After,
			Needs: needsOf(w.GetNeeds()),
			Join:  word(w.GetJoin(), scenario.JoinAll, scenario.JoinAny),
		}
	case kind == "" || kind == "@manually":
		return scenario.Schedule{Kind: scenario.Manually}
	}
	return scenario.Schedule{Kind: scenario.Cron, Cron: w.GetSchedule()}
}

func needsOf(needs []*orrerypb.Need) (all []scenario.Need) {
	for _, n := range needs {
		all = append(all, scenario.Need{
			Job: n.GetJob(),
			On:  word(n.GetOn(), scenario.OnSuccess, scenario.OnFailure, scenario.OnLoss, scenario.OnAlways),
		})
	}
	return all
}

func daysOf(w *orrerypb.Days) scenario.Days {
	return scenario.Days{
		Only:    w.GetOnly(),
		Except:  w.GetExcept(),
		Instead: word(w.GetInstead(), "", scenario.Next, scenario.Previous),
	}
}

func placesOf(tags map[string]string) (all []scenario.Place) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		value, count, _ := strings.Cut(tags[key], ":")
		n, _ := strconv.Atoi(count) // 0 without one
		all = append(all, scenario.Place{Key: key, Value: value, Count: n})
	}
	return all
}

func (ns *numberedScheduler) definitionOf(w *orrerypb.Named) scenario.Definition {
	p := w.GetPause()
	d := scenario.Definition{
		Kind:     scenario.DefinitionKind(w.GetKind()),
		Name:     w.GetName(),
		Dates:    w.GetDates(),
		Capacity: int(w.GetCapacity()),
		From:     ns.time(p.GetFromNs()),
		Until:    ns.time(p.GetUntilNs()),
		Cron:     p.GetSchedule(),
		For:      time.Duration(p.GetForNs()),
		Zone:     p.GetTimezone(),
		Days:     daysOf(p.GetDays()),
		Jobs:     p.GetJobs(),
		Scope:    p.GetScope(),
		Members:  placesOf(p.GetMembers()),
		Missed:   word(p.GetMissed(), "", scenario.MisfireAll, scenario.MisfireOnce, scenario.MisfireSkip),
		Holds:    word(p.GetHolds(), "", scenario.HoldsAll, scenario.HoldsDue),
	}
	if scope := w.GetTeam(); scope != nil {
		d.Members = placesOf(scope.GetMembers())
		d.RunAs = scope.GetRunAs()
		d.Runs = int(scope.GetQuotas()["runs"])
		d.MaxJobs = int(scope.GetQuotas()["jobs"])
		d.MaxBookings = int(scope.GetQuotas()["bookings"])
		d.MaxTokens = int(scope.GetQuotas()["tokens"])
	}
	return d
}

func (ns *numberedScheduler) bookingOf(w *orrerypb.BookRequest) reference.Booking {
	b := reference.Booking{
		Key:    w.GetKey(),
		At:     ns.time(w.GetAtNs()),
		Values: w.GetValues().GetPlain(),
		Member: w.GetMember(),

		AskedFor: w.GetSource() == "" && !w.GetIsNew(),
	}
	if w.GetSource() != "" && !w.GetIsNew() {
		b.Arrived = cmp.Or(ns.time(w.GetArrivedNs()), epoch) // an unknown time may be any
	}
	return b
}

func backfillOf(w *orrerypb.StartBackfillRequest) scenario.Backfill {
	return scenario.Backfill{
		Jobs:          w.GetNames(),
		From:          dateOf(w.GetFromDate()),
		To:            dateOf(w.GetToDate()),
		Parallel:      int(w.GetParallel()),
		LatestFirst:   w.GetLatestFirst(),
		StopOnFailure: w.GetStopOnFailure(),
	}
}

func (ns *numberedScheduler) tokenOf(id uint64, w *orrerypb.TokenRecord) reference.APIToken {
	return reference.APIToken{ID: id, Name: w.GetName(), Scope: w.GetScope(), Expires: ns.time(w.GetExpiresNs())}
}

func (ns *numberedScheduler) duesOf(w *orrerypb.StartBackfill) (dues []time.Duration) {
	for _, job := range w.GetJobs() {
		for _, due := range job.GetDueNs() {
			dues = append(dues, ns.time(due))
		}
	}
	return dues
}
