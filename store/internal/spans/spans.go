package spans

import (
	"math/bits"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MinSamples is the number of successes needed to estimate a job's usual duration.
const MinSamples = 5

// UsualMaximum returns the 95th percentile of the durations of a job's recent successful attempts, or 0
// if there were too few.
func UsualMaximum(j *orrerypb.JobState) time.Duration {
	if succeeded, _ := Ran(j); succeeded < MinSamples {
		return 0
	}
	return Quantile(j.Succeeded, 95)
}

// Median returns the median duration of a job's recent successful attempts, or 0 if there were too few. Until enough
// have run under version 7, it is read from the histogram.
func Median(j *orrerypb.JobState) time.Duration {
	if n := len(j.RecentMs); n >= MinSamples {
		return time.Duration(slices.Sorted(slices.Values(j.RecentMs))[(n-1)/2]) * time.Millisecond
	}
	if Total(j.Succeeded) < MinSamples {
		return 0
	}
	return Quantile(j.Succeeded, 50)
}

// MaxDurations is the maximum number of durations in a job's histograms. At that point all counts are
// halved, so that recent ones weigh most and each fits a byte.
const MaxDurations = 200

// Ran returns how many attempts the job's duration histograms hold: up to 200, weighted towards
// recent ones. Both are 0 if the job has not run since the cluster was raised to version 5 of
// Apply.
func Ran(j *orrerypb.JobState) (succeeded, failed int) {
	return Total(j.GetSucceeded()), Total(j.GetFailed())
}

// Quantile returns a percentile of a histogram: 95 % of a job's successful attempts ran no longer
// than Quantile(j.Succeeded, 95). It is accurate to 25 %, and 0 for an empty histogram.
func Quantile(s *orrerypb.Spans, percent int) time.Duration {
	rank := (Total(s)*min(max(percent, 0), 100) + 99) / 100
	for i, n := range s.GetCounts() {
		if rank -= int(n); rank <= 0 && n > 0 {
			from, to := bucketStart(int(s.First)+i), bucketStart(int(s.First)+i+1)
			return to - (to-from)*time.Duration(-rank)/time.Duration(n)
		}
	}
	return 0
}

func Total(s *orrerypb.Spans) (n int) {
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

// addDuration adds a duration to a histogram.
func addDuration(s *orrerypb.Spans, d time.Duration) *orrerypb.Spans {
	step := bucketOf(d)
	if s == nil {
		s = &orrerypb.Spans{First: uint32(step)}
	}
	if before := int(s.First) - step; before > 0 {
		s.First = uint32(step)
		s.Counts = append(make([]byte, before), s.Counts...)
	}
	if behind := step - int(s.First) - len(s.Counts) + 1; behind > 0 {
		s.Counts = append(s.Counts, make([]byte, behind)...)
	}
	s.Counts[step-int(s.First)]++
	return s
}

// Add adds the duration of an attempt that succeeded or failed.
func Add(succeeded, failed *orrerypb.Spans, how orrery.Outcome, ran time.Duration) (_, _ *orrerypb.Spans) {
	if how == orrery.OutcomeSucceeded {
		succeeded = addDuration(succeeded, ran)
	} else {
		failed = addDuration(failed, ran)
	}
	if Total(succeeded)+Total(failed) < MaxDurations {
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
			s.Counts[i] = byte(left / 2)
			left = left % 2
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

// Without returns the histogram without one attempt that ran for d, or nil if that was the only
// one. Once counts have been halved it is an estimate. It returns s if no such attempt is counted.
func Without(s *orrerypb.Spans, d time.Duration) *orrerypb.Spans {
	i := bucketOf(d) - int(s.GetFirst())
	if i < 0 || i >= len(s.GetCounts()) || s.Counts[i] == 0 {
		return s
	}
	fewer := &orrerypb.Spans{First: s.First, Counts: slices.Clone(s.Counts)}
	fewer.Counts[i]--
	return trimmed(fewer)
}
