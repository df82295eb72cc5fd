package spans

import (
	"math/bits"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MinSamples is the number of successes needed to estimate a job's usual duration.
const MinSamples = 5

// MaxDurations is the number of durations, in both histograms of a job together, at which all counts are halved.
// Halving gives recent attempts the most weight, and keeps each count within a byte.
const MaxDurations = 200

// UsualMaximum returns the 95th percentile of the durations of a job's recent successful attempts, or 0 if there are
// fewer than [MinSamples].
func UsualMaximum(j *orrerypb.JobState) time.Duration {
	if succeeded, _ := CountAttempts(j); succeeded < MinSamples {
		return 0
	}
	return Quantile(j.Succeeded, 95)
}

// Median returns the median duration of a job's recent successful attempts, or 0 if there are fewer than [MinSamples].
// It prefers the exact durations in RecentMs, which states record from version 7 on, and falls back on the histogram.
func Median(j *orrerypb.JobState) time.Duration {
	if n := len(j.RecentMs); n >= MinSamples {
		return time.Duration(slices.Sorted(slices.Values(j.RecentMs))[(n-1)/2]) * time.Millisecond
	}
	if Total(j.Succeeded) < MinSamples {
		return 0
	}
	return Quantile(j.Succeeded, 50)
}

// CountAttempts returns how many attempts each histogram of a job counts. These are not lifetime totals; see
// [MaxDurations]. Both numbers are 0 if j is nil, or if the job has not run.
func CountAttempts(j *orrerypb.JobState) (succeeded, failed int) {
	return Total(j.GetSucceeded()), Total(j.GetFailed())
}

// Quantile returns a percentile of a histogram: 95 % of a job's successful attempts ran no longer
// than Quantile(j.Succeeded, 95). It is accurate to 25 %, and 0 for an empty histogram.
func Quantile(s *orrerypb.Spans, percent int) time.Duration {
	rank := (Total(s)*min(max(percent, 0), 100) + 99) / 100
	for i, n := range s.GetCounts() {
		rank -= int(n)
		if rank <= 0 && n > 0 {
			// Interpolate within the bucket: -rank of its n durations are longer than the wanted duration.
			from, to := bucketStart(int(s.First)+i), bucketStart(int(s.First)+i+1)
			return to - (to-from)*time.Duration(-rank)/time.Duration(n)
		}
	}
	return 0
}

// Total returns the number of durations that a histogram counts.
func Total(s *orrerypb.Spans) (n int) {
	for _, count := range s.GetCounts() {
		n += int(count)
	}
	return n
}

// Add records that an attempt took the duration ran: in succeeded if the outcome is a success, and otherwise in failed.
// It may modify both histograms. As with append, the caller must store the results, which are in the order of the
// arguments.
func Add(succeeded, failed *orrerypb.Spans, outcome execution.Outcome, ran time.Duration) (_, _ *orrerypb.Spans) {
	if outcome == execution.OutcomeSucceeded {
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

// Without returns a copy of a histogram that lacks one attempt of duration d, or nil if the copy would be empty. If the
// bucket of d is empty, it returns s itself. Once counts have been halved, the result is only an estimate.
func Without(s *orrerypb.Spans, d time.Duration) *orrerypb.Spans {
	i := bucketOf(d) - int(s.GetFirst())
	if i < 0 || i >= len(s.GetCounts()) || s.Counts[i] == 0 {
		return s
	}
	fewer := &orrerypb.Spans{First: s.First, Counts: slices.Clone(s.Counts)}
	fewer.Counts[i]--
	return trimmed(fewer)
}

// addDuration counts d in a histogram, and adds buckets at either end as needed. It returns s, or a new histogram if s
// is nil.
func addDuration(s *orrerypb.Spans, d time.Duration) *orrerypb.Spans {
	bucket := bucketOf(d)
	if s == nil {
		s = &orrerypb.Spans{First: uint32(bucket)}
	}
	if before := int(s.First) - bucket; before > 0 {
		s.First = uint32(bucket)
		s.Counts = append(make([]byte, before), s.Counts...)
	}
	if behind := bucket - int(s.First) - len(s.Counts) + 1; behind > 0 {
		s.Counts = append(s.Counts, make([]byte, behind)...)
	}
	s.Counts[bucket-int(s.First)]++
	return s
}

// bucketOf returns the number of the bucket for a duration. Below 8 ms, each millisecond has a bucket. From there on,
// each doubling has four buckets: they start at 8, 10, 12, 14, 16, 20 ms and so on. The error is therefore at most 25
// %, from milliseconds to days.
func bucketOf(d time.Duration) int {
	ms := uint64(max(d, 0) / time.Millisecond)
	doublings := max(bits.Len64(ms)-3, 0)
	return 4*doublings + int(ms>>doublings)
}

// bucketStart returns the shortest duration in a bucket.
func bucketStart(bucket int) time.Duration {
	doublings := max(bucket/4-1, 0)
	return time.Duration(bucket-4*doublings) << doublings * time.Millisecond
}

// halve halves all counts of the given histograms in place. The remainder of an odd count carries over to the next
// bucket, which preserves the proportions: 1, 1, 1, 1 becomes 1, 0, 1, 0 instead of all zeros. The last remainder is
// dropped, so that the longest duration or the only failure eventually ages out.
func halve(all ...*orrerypb.Spans) {
	carry := 1
	for _, s := range all {
		for i, n := range s.GetCounts() {
			carry += int(n)
			s.Counts[i] = byte(carry / 2)
			carry = carry % 2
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
