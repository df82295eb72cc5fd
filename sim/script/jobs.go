package script

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Config returns the cluster settings of a scenario.
func Config(s *scenario.Scenario) job.ClusterConfig {
	return job.ClusterConfig{
		Zone:            s.Zone,
		LostAfter:       s.Cluster.LostAfter,
		MisfireAfter:    s.Cluster.MisfireAfter,
		HeartbeatEvery:  s.Cluster.Heartbeat,
		MaxClockSkew:    s.Cluster.MaxClockSkew,
		HistoryMaxBytes: int64(s.Cluster.HistoryMaxBytes),
		HistoryMaxAge:   s.Cluster.HistoryMaxAge,
		RequestsKept:    s.Cluster.RequestsKept,
		RequestsMaxAge:  s.Cluster.RequestsMaxAge,
		DkronPlacement:  s.Cluster.DkronPlacement,
		Compat:          compatWords[s.Cluster.Compat],
		Notify: job.ClusterNotify{
			Before: true,
			After:  job.NotifyEndsAll,
			When:   newsWords[s.Cluster.NotifyWhen],
		},
	}.WithDefaults()
}

// Jobs are the jobs of a scenario, each member of a family under its own name.
type Jobs struct {
	Names []string // parents before children
	Defs  map[string]scenario.Job
}

// JobsOf returns the jobs of s.
func JobsOf(s *scenario.Scenario) *Jobs {
	b := &Jobs{Defs: map[string]scenario.Job{}}
	for _, j := range s.Jobs {
		for _, name := range j.Names() {
			b.Defs[name] = j
		}
	}
	for _, j := range s.Jobs {
		for _, name := range j.Names() {
			b.addAfterParents(name)
		}
	}
	return b
}

// addAfterParents adds a job to the order in which jobs are written: after its parents.
func (b *Jobs) addAfterParents(name string) {
	if slices.Contains(b.Names, name) {
		return
	}
	for _, need := range b.Defs[name].Upstream() {
		b.addAfterParents(need.Job)
	}
	b.Names = append(b.Names, name)
}

// Definition returns the definition of a job for a cluster that starts at the given time.
func Definition(name string, j scenario.Job, start time.Time) job.Job {
	w := job.Job{
		Name:           name,
		Schedule:       scheduleText(j.Schedule, start),
		Timezone:       j.Zone,
		Overlap:        overlapWords[j.Overlap],
		QueueLimit:     j.QueueLimit,
		QueueKeep:      queueKeepWords[j.QueueKeep],
		MaxParallel:    j.MaxParallel,
		Priority:       j.Priority,
		Misfire:        misfireWords[j.Misfire],
		MisfireWindow:  j.MisfireWindow,
		MisfireMax:     j.MisfireMax,
		Timeout:        j.Timeout,
		Deadline:       j.Deadline,
		StartDeadline:  j.StartDeadline,
		KillGrace:      j.KillGrace,
		Delivery:       deliveryWords[j.Delivery],
		OnLost:         onLostWords[j.OnLost],
		Disabled:       j.Disabled,
		Ephemeral:      j.Ephemeral,
		History:        j.History,
		Compat:         compatWords[j.Compat],
		StartsAt:       timeOf(j.StartsAt, start),
		ExpiresAt:      timeOf(j.Expires, start),
		Tags:           tagsOf(j.On),
		Needs:          needsOf(j.Schedule.Needs),
		Days:           daysOf(j.Days),
		ForDate:        forDateWords[j.ForDate],
		WaitFor:        needsOf(j.WaitsFor),
		FinishBy:       j.FinishBy,
		Params:         paramsOf(j.Params),
		Triggers:       triggersOf(j),
		Uses:           Amounts(j.Uses),
		PauseAfter:     j.PauseAfter,
		LatestOnly:     j.LatestOnly,
		ResourceQueue:  j.ResourceQueue,
		WorkingDays:    schedule.WorkingDays(slices.Index(workingDays, j.WorkingDays)),
		Each:           job.Each{Name: j.Each.Name, List: j.Each.Items, From: j.Each.From, Shards: j.Each.Shards},
		Parallel:       job.Parallel(j.Parallel),
		StopAfter:      j.StopAfter,
		DST:            schedule.DST{Gap: gapWords[j.Gap], Repeat: repeatWords[j.Repeat]},
		Executor:       "shell",
		ExecutorConfig: map[string]string{"command": name},
		Retry: job.Retry{
			Max: j.Retries, Node: retryNodeWords[j.RetryOn], On: retryAfterWords[j.RetryAfter],
			Backoff: job.Backoff{
				Initial: j.Backoff.Initial,
				Factor:  j.Backoff.Factor,
				Max:     j.Backoff.Max,
				Jitter:  int(j.Backoff.Jitter / 1000),
			},
		},
		StopAfterPercent: j.StopAfterPercent,
		MemberOf:         j.MemberOf,
		Approval: job.Approval{
			Required: j.Approval.Required, SecondPerson: j.Approval.SecondPerson, Within: j.Approval.Within,
		},
	}
	if j.ReadsDate {
		w.ExecutorConfig["command"] += " $ORRERY_DATE"
	}
	for _, batch := range j.Canary {
		w.Canary = append(w.Canary, job.Parallel(batch))
	}
	webhook := job.Webhook{URL: "http://receivers.test/" + name}
	if j.SlowAfter > 0 {
		w.Notify = job.Notify{When: undatedNews, SlowAfter: j.SlowAfter, After: webhook}
		if j.FinishBy != "" {
			w.Notify.When = job.NewsAll
		}
	}
	if j.NotifyOn != "" {
		w.Notify.On = notifyOnWords[j.NotifyOn]
		w.Notify.After = webhook
	}
	if j.NotifyBefore {
		w.Notify.Before = webhook
	}
	if j.NotifySecret != "" {
		w.Notify.Before = job.Webhook{URL: "secret://" + j.NotifySecret}
	}
	if len(j.Secrets) > 0 {
		w.ExecutorConfig["env"] = secretVariables(j.Secrets)
	}
	if j.Su != "" {
		w.ExecutorConfig["su"] = j.Su
	}
	if j.Elsewhere {
		w.Executor = option.ExecutorElsewhere
		w.ExecutorConfig = nil
	}
	if j.Everywhere {
		w.Targets = placement.TargetsAll
	}
	if j.Scope != "" {
		w.Metadata = map[string]string{job.ScopeKey: j.Scope}
	}
	if j.Schedule.Join == scenario.JoinAny {
		w.Join = job.JoinAny
	}
	return w.WithParams(w.Params)
}

// secretVariables returns the option env with one variable for each secret.
func secretVariables(names []string) string {
	variables := make([]string, len(names))
	for i, name := range names {
		variables[i] = fmt.Sprintf("SECRET_%d=secret://%s", i+1, name)
	}
	return strings.Join(variables, ",")
}

// timeOf returns the time d after the start, or the zero time if d is 0.
func timeOf(d time.Duration, start time.Time) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return start.Add(d)
}

func tagsOf(places []scenario.Place) map[string]string {
	return mapOf(places, func(p scenario.Place) (string, string) {
		return p.Key, strings.TrimPrefix(p.String(), p.Key+"=")
	})
}

func needsOf(needs []scenario.Need) (all []job.Need) {
	for _, need := range needs {
		all = append(all, job.Need{Job: need.Job, On: needWords[need.On]})
	}
	return all
}

func needsLike(needs []job.Need) (all []scenario.Need) {
	for _, need := range needs {
		all = append(all, scenario.Need{Job: need.Job, On: cmp.Or(wordOf(needWords, need.On), scenario.OnSuccess)})
	}
	return all
}

func scheduleText(s scenario.Schedule, start time.Time) string {
	switch s.Kind {
	case scenario.Every:
		return "@every " + s.Every.String()
	case scenario.Cron:
		return s.Cron
	case scenario.AtOnce:
		return "@at " + start.Add(s.At).Format(time.RFC3339Nano)
	case scenario.Manually:
		return "@manually"
	}
	return ""
}

// undatedNews are the notifications that previous releases know too.
const undatedNews = job.NewsAll &^ job.NewsLate

// These tables map words of the language to values of the product.
var (
	overlapWords = map[scenario.Overlap]job.Overlap{
		scenario.OverlapSkip:    job.OverlapSkip,
		scenario.OverlapQueue:   job.OverlapQueue,
		scenario.OverlapReplace: job.OverlapReplace,
	}
	queueKeepWords = map[scenario.QueueKeep]job.QueueKeep{scenario.KeepLatest: job.QueueKeepLatest}
	misfireWords   = map[scenario.Misfire]schedule.Misfire{
		scenario.MisfireSkip: schedule.MisfireSkip,
		scenario.MisfireAll:  schedule.MisfireAll,
	}
	deliveryWords = map[scenario.Delivery]job.Delivery{
		scenario.Exclusive:   job.DeliveryExclusive,
		scenario.AtLeastOnce: job.DeliveryAtLeastOnce,
	}
	onLostWords = map[scenario.OnLost]job.OnLost{
		scenario.LostFails: job.OnLostFail,
		scenario.LostWaits: job.OnLostWait,
	}
	retryNodeWords = map[scenario.RetryOn]job.RetryNode{
		scenario.RetryOnSame:      job.RetrySame,
		scenario.RetryOnDifferent: job.RetryDifferent,
	}
	retryAfterWords = map[scenario.RetryAfter]job.RetryOn{
		scenario.RetryAfterFailure: job.RetryOnFailure,
		scenario.RetryAfterLoss:    job.RetryOnLost,
	}
	gapWords    = map[scenario.Gap]schedule.GapRule{scenario.GapSkip: schedule.GapSkip}
	repeatWords = map[scenario.Repeat]schedule.RepeatRule{
		scenario.RepeatLast: schedule.RepeatLast,
		scenario.RepeatBoth: schedule.RepeatBoth,
	}
	compatWords = map[scenario.Compat]schedule.Compat{
		scenario.CompatNone:  schedule.CompatNone,
		scenario.CompatDkron: schedule.CompatDkron,
	}
	newsWords = map[scenario.News]job.News{
		scenario.NewsFailure:  job.NewsFailure,
		scenario.NewsRecovery: job.NewsRecovery,
		scenario.NewsMissed:   job.NewsMissed,
		scenario.NewsSlow:     job.NewsSlow,
		scenario.NewsAll:      undatedNews,
	}
	notifyOnWords = map[scenario.NotifyOn]job.NotifyOn{
		scenario.NotifyAlways:  job.NotifyAlways,
		scenario.NotifyFailure: job.NotifyFailure,
		scenario.NotifyNever:   job.NotifyNever,
	}
	needWords = map[scenario.Condition]job.NeedOn{
		scenario.OnFailure: job.NeedFailure,
		scenario.OnLoss:    job.NeedLost,
		scenario.OnAlways:  job.NeedAlways,
	}
)

// workingDays has the words of scenarios, by [schedule.WorkingDays].
var workingDays = []scenario.WorkingDays{"", scenario.WorkingStarts, scenario.WeekdayStarts}

// CheckJobs checks the jobs and definitions of the scenario against the product's rules for schedules, zones and
// limits, which the parser does not know.
func CheckJobs(s *scenario.Scenario) error {
	if _, err := schedule.LoadZone(s.Zone); err != nil {
		return fmt.Errorf("%s: zone: %w", s.Name, err)
	}
	cfg, err := checkDefinitions(s)
	if err != nil {
		return err
	}
	for _, step := range s.Steps {
		if d := step.Cluster.LostAfter; d > 0 {
			cfg.LostAfter = min(cfg.LostAfter, d) // it limits kill_grace
		}
	}
	check := func(name string, j scenario.Job) error {
		if err := cmp.Or(cfg.Calendars.Check(daysOf(j.Days)), Definition(name, j, s.Starts).Validate(cfg)); err != nil {
			return fmt.Errorf("%s:%d: job %s: %w", s.Name, j.Line, name, err)
		}
		return nil
	}
	for _, j := range s.Jobs {
		if err := check(j.Names()[0], j); err != nil {
			return err
		}
	}
	for _, step := range s.Steps {
		for _, j := range step.Writes() {
			if err := check(j.Name, j); err != nil {
				return err
			}
		}
	}
	return nil
}

// Params returns the parameters of s for the promise of that name or title, with families replaced by their jobs.
func (b *Jobs) Params(s *scenario.Scenario, name string) (params promise.Params) {
	for _, p := range s.Promises {
		if string(p.Name) != name && p.Name.Title() != name {
			continue
		}
		params.Within = p.Within
		for _, known := range b.Names {
			if slices.ContainsFunc(p.Jobs, func(name string) bool { return OfFamily(known, name) }) {
				params.Jobs = append(params.Jobs, known)
			}
		}
		break
	}
	return params
}

// JobLike converts a job of a cluster to a job of a scenario that starts at the given time. The behavior of its
// processes is up to the caller. Parameters, triggers, secrets and approvals are left out. Items become shards: one, if
// each run has its own list.
func JobLike(def job.Job, cfg job.ClusterConfig, starts time.Time) scenario.Job {
	full, where := def.WithDefaults(cfg), def.Placement(cfg)
	j := scenario.Job{
		Name:          def.Name,
		Schedule:      scheduleLike(def),
		Zone:          def.Timezone,
		Overlap:       wordOf(overlapWords, def.Overlap),
		QueueLimit:    def.QueueLimit,
		QueueKeep:     wordOf(queueKeepWords, def.QueueKeep),
		MaxParallel:   def.MaxParallel,
		Priority:      def.Priority,
		Misfire:       wordOf(misfireWords, def.Misfire),
		MisfireWindow: def.MisfireWindow,
		MisfireMax:    def.MisfireMax,
		Timeout:       def.Timeout,
		Deadline:      def.Deadline,
		StartDeadline: def.StartDeadline,
		KillGrace:     def.KillGrace,
		Delivery:      wordOf(deliveryWords, full.Delivery),
		OnLost:        wordOf(onLostWords, def.OnLost),
		Everywhere:    where.Count() == 0,
		Disabled:      def.Disabled,
		Ephemeral:     def.Ephemeral,
		History:       def.History,
		Compat:        wordOf(compatWords, cmp.Or(def.Compat, cfg.Compat)),
		Scope:         def.Scope(),
		ForDate:       wordOf(forDateWords, def.ForDate),
		WaitsFor:      needsLike(def.WaitFor),
		FinishBy:      def.FinishBy,
		PauseAfter:    def.PauseAfter,
		LatestOnly:    def.LatestOnly,
		ResourceQueue: def.ResourceQueue,
		WorkingDays:   workingDays[def.WorkingDays],
		Elsewhere:     def.Elsewhere(),
		Su:            def.ExecutorConfig["su"],
		Parallel:      scenario.Parallel(def.Parallel),
		StopAfter:     def.StopAfter,
		Days: scenario.Days{
			Only:    def.Days.Only,
			Except:  def.Days.Except,
			Instead: wordOf(insteadWords, def.Days.Instead),
		},
		Gap:        wordOf(gapWords, def.DST.Gap),
		Repeat:     wordOf(repeatWords, def.DST.Repeat),
		Retries:    def.Retry.Max,
		RetryOn:    wordOf(retryNodeWords, def.Retry.Node),
		RetryAfter: wordOf(retryAfterWords, def.Retry.On),
		Backoff: scenario.Backoff{
			Initial: def.Retry.Backoff.Initial,
			Factor:  def.Retry.Backoff.Factor,
			Max:     def.Retry.Backoff.Max,
			Jitter:  scenario.Chance(max(def.Retry.Backoff.Jitter, 0) * 1000),
		},
		StopAfterPercent: def.StopAfterPercent,
	}
	for _, batch := range def.Canary {
		j.Canary = append(j.Canary, scenario.Parallel(batch))
	}
	if def.MemberOf != def.Each.From { // shards have no members of their own
		j.MemberOf = def.MemberOf
	}
	if !def.Each.IsZero() {
		j.Each.Shards = max(1, def.Each.Shards, len(def.Each.List))
	}
	if def.StartsAt.After(starts) {
		j.StartsAt = def.StartsAt.Sub(starts)
	}
	if def.ExpiresAt.After(starts) {
		j.Expires = def.ExpiresAt.Sub(starts)
	}
	for _, key := range slices.Sorted(maps.Keys(def.Tags)) {
		value, count, _ := strings.Cut(def.Tags[key], ":")
		n, _ := strconv.Atoi(count)
		j.On = append(j.On, scenario.Place{Key: key, Value: value, Count: n})
	}
	for _, name := range slices.Sorted(maps.Keys(def.Uses)) {
		j.Uses = append(j.Uses, scenario.Pair{Name: name, Value: strconv.FormatInt(def.Uses[name], 10)})
	}
	return j
}

func scheduleLike(def job.Job) scenario.Schedule {
	s := scenario.Schedule{Kind: scenario.Cron, Cron: def.Schedule}
	if text, ok := strings.CutPrefix(def.Schedule, "@every "); ok {
		if every, err := time.ParseDuration(text); err == nil {
			return scenario.Schedule{Kind: scenario.Every, Every: every}
		}
	}
	switch {
	case len(def.Needs) > 0:
		s = scenario.Schedule{Kind: scenario.After, Join: scenario.JoinAll, Needs: needsLike(def.Needs)}
		if def.Join == job.JoinAny && len(def.Needs) > 1 {
			s.Join = scenario.JoinAny
		}
	case def.Schedule == "" || def.Schedule == "@manually":
		s = scenario.Schedule{Kind: scenario.Manually}
	}
	return s
}

// wordOf returns the word for a value, or none for the product's default.
func wordOf[W, V comparable](words map[W]V, value V) (word W) {
	for w, v := range words {
		if v == value {
			return w
		}
	}
	return word
}
