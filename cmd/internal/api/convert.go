package api

import (
	"cmp"
	"encoding"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// ToDomain converts the job to the domain type and validates it like [job.Job.Validate]. It ignores read-only
// fields.
func (j *Job) ToDomain(cfg job.ClusterConfig) (job.Job, error) {
	w, errs := j.convert(cfg)
	if errs != nil {
		return job.Job{}, errs[0]
	}
	return w, cmp.Or(w.CheckShown(), w.Validate(cfg), withClusterCompat(w, cfg).CheckOptions())
}

// ToDomainAsEdit is ToDomain for a job that replaces stored. It tolerates unchanged values that only earlier
// releases accepted: see [job.Job.ValidateEdit].
func (j *Job) ToDomainAsEdit(stored job.Job, cfg job.ClusterConfig) (job.Job, error) {
	w, errs := j.convert(cfg)
	if errs != nil {
		return job.Job{}, errs[0]
	}
	return w, cmp.Or(
		w.CheckShown(),
		w.ValidateEdit(stored, cfg),
		withClusterCompat(w, cfg).CheckOptionsOfEdit(withClusterCompat(stored, cfg)),
	)
}

// ToDomainAsShown is ToDomain for an edit of shown, a job as [job.Job.ForReaders] returns it. It accepts redacted
// values, and the errors that shown has too. The result must not be stored.
func (j *Job) ToDomainAsShown(shown job.Job, cfg job.ClusterConfig) (job.Job, error) {
	w, errs := j.convert(cfg)
	if errs != nil {
		return job.Job{}, errs[0]
	}
	had := shown.Problems(cfg)
	for _, err := range w.Problems(cfg) {
		if shown.Name == "" || !slices.ContainsFunc(had, func(old error) bool { return old.Error() == err.Error() }) {
			return w, err
		}
	}
	return w, withClusterCompat(w, cfg).CheckOptionsOfEdit(withClusterCompat(shown, cfg))
}

// Omitted returns the keys that keep their stored values, because j lacks them.
func (j *Job) Omitted() (omitted job.Omitted) {
	if j.WorkingDays == "" {
		omitted |= job.OmittedWorkingDays
	}
	if j.Approval == nil {
		omitted |= job.OmittedApproval
	}
	return omitted
}

// OmittedInList is [Job.Omitted] for a job of a [Declaration].
func (j *Job) OmittedInList() job.Omitted {
	if j.Disabled || j.Enables {
		return j.Omitted()
	}
	return j.Omitted() | job.OmittedDisabled
}

// withClusterCompat returns the job with the cluster's compat as its default, which determines the valid options.
func withClusterCompat(w job.Job, cfg job.ClusterConfig) job.Job {
	w.Compat = cmp.Or(w.Compat, cfg.Compat)
	return w
}

// Problems returns all validation errors, where ToDomain returns only the first.
func (j *Job) Problems(cfg job.ClusterConfig) []error {
	w, errs := j.convert(cfg)
	if errs != nil { // these depend on policies that may have failed to convert
		w.QueueLimit = 0
		w.QueueKeep = 0
		w.MaxParallel = 0
	}
	all := slices.Concat(errs, []error{w.CheckShown()}, w.Problems(cfg), withClusterCompat(w, cfg).OptionProblems())
	return slices.DeleteFunc(all, func(err error) bool { return err == nil })
}

// convert converts the job without validating it. It returns an error for each value that cannot be converted.
func (j *Job) convert(cfg job.ClusterConfig) (job.Job, []error) {
	c := conversion{}
	w := job.Job{
		Name:           j.Name,
		DisplayName:    j.DisplayName,
		Description:    j.Description,
		Owner:          j.Owner,
		OwnerEmail:     j.OwnerEmail,
		Schedule:       j.Schedule,
		Timezone:       j.Timezone,
		DST:            c.dst(j.DST),
		Days:           c.days(j.Days),
		WaitFor:        c.edges(j.WaitFor),
		FinishBy:       j.FinishBy,
		Params:         convertMap(j.Params, c.param),
		Triggers:       c.triggers(j.Triggers),
		Uses:           convertMap(j.Uses, c.use),
		PauseAfter:     j.PauseAfter,
		Disabled:       j.Disabled,
		Ephemeral:      j.Ephemeral,
		Tags:           j.Tags,
		Metadata:       j.Metadata,
		Labels:         j.Labels,
		Overlap:        c.overlap(j),
		QueueLimit:     int(j.QueueLimit),
		Priority:       j.Priority,
		MaxParallel:    j.MaxParallel,
		MisfireWindow:  time.Duration(j.MisfireWindow),
		MisfireMax:     int(j.MisfireMax),
		Retry:          c.retry(j),
		Timeout:        time.Duration(j.Timeout),
		KillGrace:      time.Duration(j.KillGrace),
		StartDeadline:  time.Duration(j.StartDeadline),
		Deadline:       time.Duration(j.Deadline),
		Needs:          c.needs(j),
		Executor:       j.Executor,
		ExecutorConfig: j.ExecutorConfig,
		Processors:     j.Processors,
		History:        int(j.History),
		Notify:         c.notify(j.Notify),
		ResourceQueue:  j.ResourceQueue,
		LatestOnly:     j.LatestOnly,
		MemberOf:       j.MemberOf,
		Approval:       c.approval(j.Approval),
	}
	c.checkRules(j)
	c.scope(&w, j.Scope)
	c.fanOut(&w, j)
	c.enum(&w.ForDate, j.ForDate)
	c.enum(&w.WorkingDays, j.WorkingDays)
	c.enum(&w.Targets, j.Targets)
	c.enum(&w.QueueKeep, j.QueueKeep)
	c.enum(&w.Misfire, j.Misfire)
	c.enum(&w.OnLost, j.OnLost)
	if j.OnLost == "" {
		w.OnLost = job.DefaultOnLost(&w)
	}
	c.enum(&w.Delivery, j.Delivery)
	c.enum(&w.Join, j.Join)
	c.enum(&w.Compat, j.Compat)
	zone := zoneOf(w, cfg)
	w.StartsAt, w.ExpiresAt = j.StartsAt.In(zone), j.ExpiresAt.In(zone)
	w = replaceZeroLimits(w)
	if j.ParentJob != "" && j.Schedule != "" {
		w.Schedule, w.Labels = "", withEntry(w.Labels, labelIdleSchedule, j.Schedule)
	}
	if inner := j.ExecutorConfig["command"]; j.Command != "" && inner != "" && inner != j.Command {
		c.fail(check.At(
			check.Invalidf("command and executor_config.command disagree: set only one of them"), "command",
		))
	}
	if j.Command != "" &&
		(j.Executor == "" || (j.Executor == option.ExecutorShell && j.ExecutorConfig["command"] == "")) {
		// As in many of Dkron's examples, though Dkron itself dropped the field.
		w.Executor = option.ExecutorShell
		w.ExecutorConfig = map[string]string{"shell": option.ShellScript}
		maps.Copy(w.ExecutorConfig, j.ExecutorConfig)
		w.ExecutorConfig["command"] = j.Command
	}
	return w, c.errs
}

// zoneOf returns the time zone of a job, or UTC if it is invalid, which the validation reports.
func zoneOf(w job.Job, cfg job.ClusterConfig) *time.Location {
	if zone, err := w.Location(cfg); err == nil {
		return zone
	}
	return time.UTC
}

// replaceZeroLimits replaces an explicit limit of 0, which the domain type cannot represent, with
// the equivalent policy.
func replaceZeroLimits(w job.Job) job.Job {
	if w.QueueLimit == int(explicitZero) {
		w.QueueLimit = 0
		if w.Overlap == job.OverlapQueue {
			w.Overlap = job.OverlapSkip
			w.QueueKeep = job.QueueKeepFirst
		}
	}
	if w.MisfireMax == int(explicitZero) {
		w.MisfireMax = 0
		if w.Misfire == schedule.MisfireAll {
			w.Misfire = schedule.MisfireSkip
		}
	}
	return w
}

// These labels keep values that have no effect but must be returned as they were sent, as in Dkron: clients
// such as Terraform treat a difference as a change.
//
// [Job.Warnings] reports an ignored schedule.
const (
	labelIdleSchedule     = "orrery/idle-schedule"     // the schedule of a child, which is ignored
	labelEmptyConcurrency = "orrery/concurrency-empty" // concurrency was sent as ""
)

// KeepEmptyConcurrency makes the job show concurrency as "", as it was sent. It has no effect unless
// the overlap policy is allow.
func KeepEmptyConcurrency(w *job.Job) {
	if w.Overlap == job.OverlapAllow {
		w.Labels = withEntry(w.Labels, labelEmptyConcurrency, "")
	}
}

// HasEmptyConcurrency reports whether KeepEmptyConcurrency was called for w.
func HasEmptyConcurrency(w job.Job) bool {
	_, ok := w.Labels[labelEmptyConcurrency]
	return ok
}

// withEntry returns a copy of labels or options with one more entry.
func withEntry(all map[string]string, name, value string) map[string]string {
	all = maps.Clone(all)
	if all == nil {
		all = map[string]string{}
	}
	all[name] = value
	return all
}

// takeLabel removes a label that [withEntry] has set, and returns its value.
func (j *Job) takeLabel(name string) (value string, ok bool) {
	if value, ok = j.Labels[name]; ok {
		j.Labels = maps.Clone(j.Labels)
		delete(j.Labels, name)
	}
	return value, ok
}

// conversion collects conversion errors.
type conversion struct{ errs []error }

func (c *conversion) fail(err error) { c.errs = append(c.errs, err) }

func (c *conversion) enum(to encoding.TextUnmarshaler, text string) {
	if err := to.UnmarshalText([]byte(text)); err != nil {
		c.fail(err)
	}
}

func (c *conversion) dst(d *DST) (w schedule.DST) {
	if d == nil {
		return w
	}
	var err error
	w.Gap, err = schedule.ParseGapRule(d.Gap)
	if err != nil {
		c.fail(err)
	}
	w.Repeat, err = schedule.ParseRepeatRule(d.Repeat)
	if err != nil {
		c.fail(err)
	}
	return w
}

func (c *conversion) days(d *Days) (w schedule.Days) {
	if d != nil {
		w.Only = c.selection("days.only", d.Only, "days")
		w.Except = d.Except
		c.enum(&w.Instead, d.Instead)
	}
	return w
}

// selection refuses an empty list where none means all, as a script writes it when it has found nothing.
func (c *conversion) selection(field string, list Words, of string) []string {
	if list != nil && len(list) == 0 {
		c.fail(check.Fieldf(field, "is empty, which would mean all %s: leave it out if you mean that", of))
		return nil
	}
	return list
}

func (c *conversion) overlap(j *Job) (w job.Overlap) {
	c.enum(&w, j.Overlap)
	was := job.OverlapAllow
	switch j.Concurrency {
	case "":
		return w
	case "allow":
	case "forbid":
		was = job.OverlapSkip
	default:
		c.fail(check.Valuef("concurrency", "%q: expected allow or forbid", j.Concurrency))
	}
	if j.Overlap != "" && w != was {
		c.fail(check.Valuef("concurrency", "%q and overlap %q disagree: set only one of them",
			j.Concurrency, j.Overlap))
	}
	return was
}

func (c *conversion) retry(j *Job) (w job.Retry) {
	w.Max = j.Retries
	r := j.Retry
	if r == nil {
		return w
	}
	if r.Max != 0 && j.Retries != 0 && r.Max != j.Retries {
		c.fail(check.Valuef("retries", "%d and retry.max %d disagree: set only one of them", j.Retries, r.Max))
	}
	if r.Max != 0 {
		w.Max = r.Max
	}
	c.enum(&w.On, r.On)
	c.enum(&w.Node, r.Node)
	if b := r.Backoff; b != nil {
		w.Backoff = job.Backoff{
			Initial: time.Duration(b.Initial),
			Max:     time.Duration(b.Max),
			Factor:  c.thousandths("factor", b.Factor),
		}
		if w.Backoff.Max == schedule.NoTime {
			w.Backoff.Initial = schedule.NoTime
		}
		if w.Backoff.Initial == schedule.NoTime {
			w.Backoff.Factor = 1000 // a zero delay cannot grow
		}
		if b.Jitter != nil {
			w.Backoff.Jitter = c.thousandths("jitter", *b.Jitter)
			if w.Backoff.Jitter == 0 {
				w.Backoff.Jitter = -1 // no jitter, since 0 selects the default
			}
		}
	}
	return w
}

// thousandths converts a fraction or factor. Validation reports negative ones.
func (c *conversion) thousandths(field string, f float64) int {
	n := math.Round(f * 1000)
	if f < 0 || n > math.MaxInt32 || math.Abs(n-f*1000) > 1e-6 {
		c.fail(check.Valuef("retry.backoff."+field, "%v: expected a number from 0 with at most three decimals", f))
		return 0
	}
	return int(n)
}

func (c *conversion) edges(needs []Need) (w []job.Need) {
	for _, need := range needs {
		n := job.Need{Job: need.Job}
		c.enum(&n.On, need.On)
		w = append(w, n)
	}
	return w
}

func (c *conversion) needs(j *Job) []job.Need {
	w := c.edges(j.Needs)
	if j.ParentJob == "" {
		return w
	}
	parent := job.Need{Job: j.ParentJob}
	if len(w) > 0 && (len(w) > 1 || w[0] != parent) {
		c.fail(check.Valuef("parent_job", "%q and needs disagree: set only one of them", j.ParentJob))
	}
	return []job.Need{parent}
}

func (c *conversion) notify(n *Notify) (w job.Notify) {
	if n == nil {
		return w
	}
	c.enum(&w.On, n.On)
	w.When = c.notifyKinds("notify.when", n.When)
	w.SlowAfter = time.Duration(n.SlowAfter)
	w.Output = n.Output
	w.AlertAfterFailures = n.AlertAfterFailures
	w.AlertAfter = time.Duration(n.AlertAfter)
	w.Before, w.After = n.Before.toDomain(), n.After.toDomain()
	return w
}

// checkRules refuses the keys with which the releases up to 1.3.0 exported a job that meant something else than it says.
func (c *conversion) checkRules(j *Job) {
	const cure = "export the job again from the upgraded cluster, which says the same with ordinary keys"
	switch {
	case j.Rules != 0 && j.Rules != 8:
		c.fail(check.Valuef("rules", "%d: is no longer supported: %s", j.Rules, cure))
	case j.Legacy:
		c.fail(check.Fieldf("legacy", "is no longer supported: %s", cure))
	case j.FormerRules != nil:
		c.fail(check.Fieldf("former_rules", "is no longer supported: %s", cure))
	}
}

func (c *conversion) notifyKinds(field string, names Words) job.News {
	news, err := job.ParseNews(names)
	if err != nil {
		c.fail(check.OfValue(field, err))
	}
	return news
}

func (h *Webhook) toDomain() job.Webhook {
	if h == nil {
		return job.Webhook{}
	}
	return job.Webhook{URL: h.URL, Headers: h.Headers, Payload: h.Payload}
}

// FromDomain is the inverse of [Job.ToDomain]. Read-only fields are zero.
func FromDomain(w job.Job) Job {
	j := Job{
		ID:             w.Name,
		Name:           w.Name,
		DisplayName:    w.DisplayName,
		Description:    w.Description,
		Owner:          w.Owner,
		OwnerEmail:     w.OwnerEmail,
		Schedule:       w.Schedule,
		Timezone:       w.Timezone,
		DST:            fromDST(w.DST),
		Days:           fromDays(w.Days),
		ForDate:        enumName(w.ForDate),
		WorkingDays:    enumName(w.WorkingDays),
		WaitFor:        fromEdges(w.WaitFor),
		FinishBy:       w.FinishBy,
		Params:         convertMap(w.AllParams(), fromParam),
		Triggers:       fromTriggers(w.Triggers),
		Uses:           convertMap(w.Uses, fromAmount),
		PauseAfter:     w.PauseAfter,
		StartsAt:       Time{w.StartsAt},
		ExpiresAt:      Time{w.ExpiresAt},
		Disabled:       w.Disabled,
		Ephemeral:      w.Ephemeral,
		Tags:           w.Tags,
		Metadata:       w.Metadata,
		Labels:         w.Labels,
		Targets:        enumName(w.Targets),
		QueueLimit:     CountOrDefault(w.QueueLimit),
		Priority:       w.Priority,
		QueueKeep:      enumName(w.QueueKeep),
		MaxParallel:    w.MaxParallel,
		Misfire:        enumName(w.Misfire),
		MisfireWindow:  DurationOrDefault(w.MisfireWindow),
		MisfireMax:     CountOrDefault(w.MisfireMax),
		Retries:        w.Retry.Max,
		Retry:          fromRetry(w.Retry),
		Timeout:        Duration(w.Timeout),
		KillGrace:      DurationOrDefault(w.KillGrace),
		StartDeadline:  Duration(w.StartDeadline),
		Deadline:       Duration(w.Deadline),
		Delivery:       enumName(w.Delivery),
		Join:           enumName(w.Join),
		Executor:       w.Executor,
		ExecutorConfig: w.ExecutorConfig,
		History:        CountOrDefault(w.History),
		Notify:         fromNotify(w.Notify),
		Compat:         enumName(w.Compat),
		ResourceQueue:  w.ResourceQueue,
		LatestOnly:     w.LatestOnly,
		MemberOf:       w.MemberOf,
		Approval:       fromApproval(w.Approval),
	}
	if w.OnLost != job.DefaultOnLost(&w) {
		j.OnLost = w.OnLost.String()
	}
	j.takeScope()
	j.setFanOut(w)
	j.Processors = make(Processors, len(w.Processors)) // never null, as in Dkron
	for name, config := range w.Processors {
		if config == nil {
			config = map[string]string{}
		}
		j.Processors[name] = config
	}
	switch w.Overlap {
	case job.OverlapAllow:
		j.Concurrency = "allow"
		if _, empty := j.takeLabel(labelEmptyConcurrency); empty {
			j.Concurrency = ""
		}
	case job.OverlapSkip:
		j.Concurrency = "forbid"
	default:
		j.Overlap = w.Overlap.String()
	}
	if len(w.Needs) == 1 && w.Needs[0].On == job.NeedSuccess && w.Schedule == "" {
		j.ParentJob = w.Needs[0].Job
		if idle, ok := j.takeLabel(labelIdleSchedule); ok {
			j.Schedule = idle
		}
	} else {
		j.Needs = fromEdges(w.Needs)
	}
	return j
}

func fromEdges(w []job.Need) (needs []Need) {
	for _, need := range w {
		needs = append(needs, Need{Job: need.Job, On: need.On.String()})
	}
	return needs
}

func fromDays(w schedule.Days) *Days {
	if w.IsZero() {
		return nil
	}
	return &Days{Only: w.Only, Except: w.Except, Instead: enumName(w.Instead)}
}

// enumName returns the name of an enumeration value, or "" for the default.
func enumName[W interface {
	~uint8
	fmt.Stringer
}](w W) string {
	if w == 0 {
		return ""
	}
	return w.String()
}

func fromDST(w schedule.DST) *DST {
	if w == (schedule.DST{}) {
		return nil
	}
	return &DST{Gap: enumName(w.Gap), Repeat: enumName(w.Repeat)}
}

func fromRetry(w job.Retry) *Retry {
	r := Retry{On: enumName(w.On), Node: enumName(w.Node)}
	if b := w.Backoff; b != (job.Backoff{}) {
		r.Backoff = &Backoff{
			Initial: DurationOrDefault(b.Initial),
			Max:     DurationOrDefault(b.Max),
			Factor:  float64(b.Factor) / 1000,
		}
		if b.Initial == schedule.NoTime {
			r.Backoff.Factor = 0 // irrelevant without a delay
		}
		if b.Jitter != 0 {
			share := float64(max(b.Jitter, 0)) / 1000
			r.Backoff.Jitter = &share
		}
	}
	if r == (Retry{}) {
		return nil
	}
	return &r
}

func fromNotify(w job.Notify) *Notify {
	n := &Notify{
		On:        enumName(w.On),
		When:      w.When.Names(),
		SlowAfter: Duration(w.SlowAfter),
		Before:    fromWebhook(w.Before),
		After:     fromWebhook(w.After),

		AlertAfterFailures: w.AlertAfterFailures,
		AlertAfter:         Duration(w.AlertAfter),
		Output:             w.Output,
	}
	if n.On == "" && n.When == nil && n.SlowAfter == 0 && n.Before == nil && n.After == nil &&
		n.AlertAfterFailures == 0 && n.AlertAfter == 0 && !n.Output {
		return nil
	}
	return n
}

func fromWebhook(w job.Webhook) *Webhook {
	if w.URL == "" {
		return nil
	}
	return &Webhook{URL: w.URL, Headers: w.Headers, Payload: w.Payload}
}

// Warnings returns the warnings of w, the result of [Job.ToDomain], and reports fields of j that have no effect.
func (j *Job) Warnings(w job.Job, cfg job.ClusterConfig, now time.Time) (all []string) {
	if j.ParentJob != "" && j.Schedule != "" {
		all = append(all, fmt.Sprintf("schedule: ignored because parent_job is set; to run both on the schedule and after that job, replace parent_job with needs: [{job: %s}]", j.ParentJob))
	}
	if j.Command != "" && w.ExecutorConfig["command"] != j.Command {
		all = append(all, "command: ignored because the executor is "+w.Executor)
	}
	return slices.Concat(all, j.overruled(w, cfg), j.Each.warnOfRange(), w.Warnings(cfg, now))
}

// convertMap converts the values of a map, in the order of the keys. An empty map becomes nil.
func convertMap[From, To any](from map[string]From, convert func(key string, value From) To) (to map[string]To) {
	if len(from) == 0 {
		return nil
	}
	to = make(map[string]To, len(from))
	for _, key := range slices.Sorted(maps.Keys(from)) {
		to[key] = convert(key, from[key])
	}
	return to
}

// WithExplicitDefaults returns a job with its defaults filled in, except in two fields that stay as written: the
// executor options, which the setting "compat: dkron" would translate, and the history limit, whose default cannot be
// expressed as a number.
func WithExplicitDefaults(j job.Job, cfg job.ClusterConfig) Job {
	options, history := j.ExecutorConfig, j.History
	j = j.WithDefaults(cfg)
	j.ExecutorConfig = options
	if j.Executor == option.ExecutorShell && options["shell"] == "true" && option.IsPlain(options["command"]) {
		j.ExecutorConfig = withEntry(options, "shell", option.ShellScript) // which runs such a command in the same way
	}
	j.History = history
	return FromDomain(j)
}
