package store

import (
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// jobIndex indexes jobs by their properties, so that lists examine few of them. It is derived
// from the records.
type jobIndex struct {
	disabled      btree.Set[uint64]
	failing       btree.Set[uint64] // the last run failed or was lost
	maybeUnplaced btree.Set[uint64] // the latest due time may have found no member
	strayPinged   btree.Set[uint64] // a run elsewhere was reported while members ran the job
	early         btree.Set[uint64] // it has early runs, or had them a day ago
	known         map[uint64]*known // filled by searches; missing ones are looked up
	streaks       streaks

	scopes  map[uint64]string // of the jobs that have one and are not deleted
	inScope map[string]int    // their number
}

// update updates the index after a job was written.
func (f *jobIndex) update(j *orrerypb.JobState) {
	setMembership(&f.disabled, j.Uid, j.Disabled && !j.Deleted)
	setMembership(&f.failing, j.Uid, isFailure(j.LastOutcome) && !j.Deleted)
	setMembership(&f.maybeUnplaced, j.Uid, (j.Open > 0 || j.LastSkipNs > max(j.LastSuccessNs, j.LastErrorNs)) && !j.Deleted)
	setMembership(&f.strayPinged, j.Uid, j.StrayPingNs != 0 && !j.Deleted)
	setMembership(&f.early, j.Uid, len(j.Early) > 0 && !j.Deleted)
	if !isFailure(j.LastOutcome) || j.Deleted {
		delete(f.streaks.of, j.Uid)
	}
	if j.Deleted {
		delete(f.known, j.Uid)
	}
	f.setScope(j.Uid, either(j.Deleted, "", j.Scope))
}

func (f *jobIndex) setScope(uid uint64, scope string) {
	former := f.scopes[uid]
	if former == scope {
		return
	}
	if f.scopes == nil {
		f.scopes, f.inScope = map[uint64]string{}, map[string]int{}
	}
	delete(f.scopes, uid)
	if f.inScope[former]--; f.inScope[former] <= 0 {
		delete(f.inScope, former)
	}
	if scope != "" {
		f.scopes[uid] = scope
		f.inScope[scope]++
	}
}

func setMembership(to *btree.Set[uint64], uid uint64, member bool) {
	if member {
		to.Insert(uid)
	} else {
		to.Delete(uid)
	}
}

// known is the searchable text of a job.
type known struct {
	owner, executor string
	text            string // name, display name, owner and command, in lower case
	shown           string // likewise, without possible secrets; "" until it is needed
}

// known is computed once per version of a job: a search box requests all of them with each
// keystroke.
func (j *lazyJob) known() *known {
	all := &j.q.s.jobIndex
	if k := all.known[j.uid]; k != nil {
		return k
	}
	if all.known == nil {
		all.known = map[uint64]*known{}
	}
	k := &known{owner: strings.Clone(j.text(jobOwner)), executor: strings.Clone(j.text(jobExecutor))}
	k.text = j.searchText(k, func(_, value string) string { return value })
	all.known[j.uid] = k
	return k
}

// searchText returns the searchable texts, one per line.
func (j *lazyJob) searchText(k *known, show func(option, value string) string) string {
	command := orrery.CommandLine(k.executor, func(name string) string {
		value, _ := peekEntry(j.job(), jobOptions, name)
		return show(name, value)
	})
	return strings.ToLower(strings.Join([]string{j.name(), j.text(jobDisplayName), k.owner, command}, "\n"))
}

// has reports whether a lower-case text occurs in the job's searchable text. masked hides
// possible secrets from the search.
func (j *lazyJob) has(lower string, masked bool) bool {
	k := j.known()
	if !strings.Contains(k.text, lower) || !masked {
		return strings.Contains(k.text, lower)
	}
	if k.shown == "" {
		k.shown = j.searchText(k, orrery.OptionForReaders)
	}
	return strings.Contains(k.shown, lower)
}

const (
	minute     = int64(time.Minute)
	endMinutes = 60 // for which ends are counted
)

// ends counts how executions ended recently, by minute of the leaders' stamps. Histories drop
// most of what a busy job did in an hour. The counts are derived from the entries applied by
// this server and are not part of the state: for the time before a snapshot, only the histories
// are available.
type ends struct {
	minutes [endMinutes + 4]endCount // ring buffer by minute; the extra ones allow for clock differences
	cut     int64                    // counts before this time may be incomplete; 0: all are complete
	fresh   []end                    // of the entry that is being applied, which may be rolled back
}

type end struct {
	at int64
	endKind
	n uint64
}

type endKind struct {
	scope   string
	outcome orrery.Outcome
}

type endCount struct {
	start int64 // in minutes since 1970
	by    map[endKind]uint64
}

// add adds an end, which counts once its entry is applied.
func (e *ends) add(at int64, kind endKind) { e.fresh = append(e.fresh, end{at, kind, 1}) }

// settle counts the ends of an entry that was applied.
func (e *ends) settle() {
	for _, one := range e.fresh {
		e.count(one)
	}
	e.fresh = e.fresh[:0]
}

func (e *ends) count(one end) {
	start := one.at / minute
	if start < 0 || one.outcome > orrery.OutcomeSkipped {
		return
	}
	c := &e.minutes[start%int64(len(e.minutes))]
	if c.start < start || c.by == nil {
		*c = endCount{start, map[endKind]uint64{}}
	}
	if c.start == start {
		c.by[one.endKind] += one.n
	}
}

// recall adds the ends in the histories of a state that was restored from a snapshot.
func (e *ends) recall(execution string, last int64) {
	outcome, closed := orrery.Outcome(peekNumber(execution, executionOutcome)), int64(peekNumber(execution, executionClosed))
	if outcome != orrery.OutcomeNone && closed > last-(endMinutes+1)*minute {
		e.count(end{closed, endKind{strings.Clone(peekBytes(execution, executionScope)), outcome}, max(1, peekNumber(execution, executionSkips))})
	}
}

// before counts how the executions of some scopes ended in the last hour, including the current minute.
func (e *ends) before(now int64, includes func(scope string) bool) (by []uint64, cut bool) {
	by = make([]uint64, orrery.OutcomeSkipped+1)
	for _, c := range e.minutes {
		for kind, n := range c.by {
			if e.counts(now/minute-c.start) && includes(kind.scope) {
				by[kind.outcome] += n
			}
		}
	}
	return by, e.cut > now-endMinutes*minute
}

// failuresBefore counts the executions that failed or were lost in each minute of the last hour,
// the current one first. Stamps that are slightly in the future count for the current minute.
func (e *ends) failuresBefore(now int64, includes func(scope string) bool) []uint64 {
	by := make([]uint64, endMinutes)
	for _, c := range e.minutes {
		for kind, n := range c.by {
			if age := now/minute - c.start; e.counts(age) && isFailure(uint32(kind.outcome)) && includes(kind.scope) {
				by[max(age, 0)] += n
			}
		}
	}
	return by
}

// counts reports whether a minute of that age, in minutes, belongs to the last hour.
func (e *ends) counts(age int64) bool {
	return age < endMinutes && age > -int64(len(e.minutes)-endMinutes)
}

// streaks tracks since when and how often each failing job has failed in a row. A history may be
// shorter than that. Like [ends], it is derived from the entries applied by this server and is not
// part of the state: for the time before a snapshot, only the histories are available.
type streaks struct {
	of    map[uint64]streak // by uid, of failing jobs only
	fresh []failure         // of the entry that is being applied, which may be rolled back
}

type streak struct {
	since    int64 // when the first failure ended
	failures uint64
	cut      bool // there may be earlier failures
}

type failure struct {
	uid   uint64
	at    int64
	first bool // the run before it did not fail
}

// add adds a failure, which counts once its entry is applied.
func (s *streaks) add(f failure) { s.fresh = append(s.fresh, f) }

// settle counts the failures of an entry that was applied.
func (s *streaks) settle(jobs *jobIndex) {
	for _, f := range s.fresh {
		if !jobs.failing.Contains(f.uid) {
			continue // it succeeded or was deleted later in the entry
		}
		now, known := s.of[f.uid]
		if f.first || !known {
			now = streak{since: f.at, cut: !f.first}
		}
		now.failures++
		s.set(f.uid, now)
	}
	s.fresh = s.fresh[:0]
}

func (s *streaks) set(uid uint64, to streak) {
	if s.of == nil {
		s.of = map[uint64]streak{}
	}
	s.of[uid] = to
}

// recall reads the streak of a failing job from its history, after a snapshot was restored.
func (s *streaks) recall(t *tx, j *orrerypb.JobState) {
	found := streak{since: j.LastErrorNs, cut: true}
	t.scanDown(pastPrefix(j.Uid), "", func(key, _ string) bool {
		x, _ := t.get(execKey(lastNumber(key)))
		switch outcome := uint32(peekNumber(x, executionOutcome)); {
		case isFailure(outcome):
			found.since = min(found.since, int64(peekNumber(x, executionClosed)))
			found.failures++
		case orrery.Outcome(outcome) != orrery.OutcomeSkipped:
			found.cut = false
		}
		return found.cut
	})
	found.failures = max(found.failures, 1)
	found.cut = found.cut && found.failures < j.ErrorCount
	s.set(j.Uid, found)
}

// streak returns the job's streak; ok is false unless its last run failed or was lost.
func (j *lazyJob) streak() (s streak, ok bool) {
	all := &j.q.s.jobIndex
	if !all.failing.Contains(j.uid) {
		return s, false
	}
	if s, ok = all.streaks.of[j.uid]; !ok { // it was imported as failing
		s = streak{since: j.number(stateLastError), failures: 1, cut: true}
	}
	return s, true
}

// streakRecord returns the job's streak for clients, or nil if it is not failing.
func (j *lazyJob) streakRecord() *orrerypb.Streak {
	s, ok := j.streak()
	if !ok {
		return nil
	}
	return &orrerypb.Streak{SinceNs: s.since, Failures: s.failures, Cut: s.cut}
}

// byFailingSince orders jobs by when their streak began. Jobs that are not failing come first.
func (j *lazyJob) byFailingSince() sortKey {
	s, _ := j.streak()
	return sortKey{number: s.since, text: j.name()}
}

// spansKept is the maximum number of durations in a job's histograms. At that point all counts are
// halved, so that recent ones weigh most and each fits a byte.
const spansKept = 200

// Ran returns how many attempts the job's duration histograms hold: up to 200, weighted towards
// recent ones. Both are 0 if the job has not run since the cluster was raised to version 5 of
// Apply.
func Ran(j *orrerypb.JobState) (succeeded, failed int) {
	return total(j.GetSucceeded()), total(j.GetFailed())
}

// Quantile returns a percentile of a histogram: 95 % of a job's successful attempts ran no longer
// than Quantile(j.Succeeded, 95). It is accurate to 25 %, and 0 for an empty histogram.
func Quantile(s *orrerypb.Spans, percent int) time.Duration {
	rank := (total(s)*min(max(percent, 0), 100) + 99) / 100
	for i, n := range s.GetCounts() {
		if rank -= int(n); rank <= 0 && n > 0 {
			from, to := bucketStart(int(s.First)+i), bucketStart(int(s.First)+i+1)
			return to - (to-from)*time.Duration(-rank)/time.Duration(n)
		}
	}
	return 0
}

func total(s *orrerypb.Spans) (n int) {
	for _, count := range s.GetCounts() {
		n += int(count)
	}
	return n
}

// bucketOf returns the bucket of a duration: one per millisecond up to 3, then four per doubling. So
// the error is at most 25 %, from milliseconds to days.
func bucketOf(d time.Duration) int {
	ms := uint64(max(d, 0) / time.Millisecond)
	doublings := max(bits.Len64(ms)-3, 0)
	return 4*doublings + int(ms>>doublings)
}

// bucketStart returns the shortest duration in a bucket.
func bucketStart(step int) time.Duration {
	doublings := max(step/4-1, 0)
	return time.Duration(step-4*doublings) << doublings * time.Millisecond
}

// count adds a duration to a histogram.
func count(s *orrerypb.Spans, d time.Duration) *orrerypb.Spans {
	step := bucketOf(d)
	if s == nil {
		s = &orrerypb.Spans{First: uint32(step)}
	}
	if before := int(s.First) - step; before > 0 {
		s.First, s.Counts = uint32(step), append(make([]byte, before), s.Counts...)
	}
	if behind := step - int(s.First) - len(s.Counts) + 1; behind > 0 {
		s.Counts = append(s.Counts, make([]byte, behind)...)
	}
	s.Counts[step-int(s.First)]++
	return s
}

// addSpan adds the duration of an attempt that succeeded or failed.
func addSpan(succeeded, failed *orrerypb.Spans, how orrery.Outcome, ran time.Duration) (_, _ *orrerypb.Spans) {
	if how == orrery.OutcomeSucceeded {
		succeeded = count(succeeded, ran)
	} else {
		failed = count(failed, ran)
	}
	if total(succeeded)+total(failed) < spansKept {
		return succeeded, failed
	}
	halve(succeeded, failed)
	return trimmed(succeeded), trimmed(failed)
}

// halve halves the counts of several buckets. Remainders carry over to the next one, which
// preserves the sum and the quantiles. The last remainder is dropped, so that the longest duration
// or the only failure eventually ages out.
func halve(all ...*orrerypb.Spans) {
	left := 1
	for _, s := range all {
		for i, n := range s.GetCounts() {
			left += int(n)
			s.Counts[i], left = byte(left/2), left%2
		}
	}
}

// trimmed returns s without empty buckets at its ends, or nil if all are empty.
func trimmed(s *orrerypb.Spans) *orrerypb.Spans {
	counted := func(n byte) bool { return n > 0 }
	from := slices.IndexFunc(s.GetCounts(), counted)
	if from < 0 {
		return nil
	}
	to := len(s.Counts)
	for s.Counts[to-1] == 0 {
		to--
	}
	return &orrerypb.Spans{First: s.First + uint32(from), Counts: s.Counts[from:to]}
}

// Spans returns how long the attempts of a job ran, from its record, or from its history if
// they ran before the cluster was raised to version 5 of Apply.
func (s *State) Spans(j *orrerypb.JobState) (succeeded, failed *orrerypb.Spans) {
	if j.GetSucceeded() != nil || j.GetFailed() != nil {
		return j.GetSucceeded(), j.GetFailed()
	}
	s.kv.view(func(t *tx) {
		for _, id := range allIDs(t, pastPrefix(j.GetUid())) {
			for _, slot := range loadExecution(t, id).GetSlots() {
				for _, a := range slot.GetAttempts() {
					ran := time.Duration(a.GetResult().GetFinishedNs() - a.GetResult().GetStartedNs())
					switch {
					case a.GetResult().GetStartedNs() == 0:
					case a.GetOutcome() == uint32(orrery.OutcomeSucceeded), a.GetOutcome() == uint32(orrery.OutcomeFailed):
						succeeded, failed = addSpan(succeeded, failed, orrery.Outcome(a.GetOutcome()), ran)
					}
				}
			}
		}
	})
	return succeeded, failed
}

// keepSpan records how long an attempt ran, by its member's monotonic clock. Lost and cancelled attempts
// are ignored: they do not predict the next.
func (c *transaction) keepSpan(x *execution, how orrery.Outcome, result *orrerypb.Result) {
	stopped := x.Cancelling != "" && stoppedOutcome(x.Cancelling) == orrery.OutcomeCancelled
	if !c.raisedTo(versionSpans) || c.s.noHistory && c.meta.FinishChecks == 0 || stopped || how == orrery.OutcomeLost {
		return
	}
	j, ran := c.job(x.Uid), time.Duration(0)
	if result.GetStartedNs() != 0 {
		ran = time.Duration(result.GetFinishedNs() - result.GetStartedNs())
	}
	promised, before := c.meta.FinishChecks > 0, time.Duration(0)
	if promised { // only finish_by depends on medians
		before = median(j.JobState)
	}
	j.Succeeded, j.Failed = addSpan(j.Succeeded, j.Failed, how, ran)
	c.saveJob(j)
	if promised && median(j.JobState) > before {
		c.checkSoon(j, 0)
	}
}

// SpansWithout returns the histogram without one attempt that ran for d, or nil if that was the only
// one. Once counts have been halved it is an estimate. It returns s if no such attempt is counted.
func SpansWithout(s *orrerypb.Spans, d time.Duration) *orrerypb.Spans {
	i := bucketOf(d) - int(s.GetFirst())
	if i < 0 || i >= len(s.GetCounts()) || s.Counts[i] == 0 {
		return s
	}
	fewer := &orrerypb.Spans{First: s.First, Counts: slices.Clone(s.Counts)}
	fewer.Counts[i]--
	return trimmed(fewer)
}
