// Package spans implements the histograms of how long a job's attempts take. Slow alerts and forecasts estimate a job's
// usual duration from them.
//
// A job has two histograms: JobState.Succeeded and JobState.Failed. Each is an orrerypb.Spans, with one byte for the
// count of each bucket, beginning at the bucket First. A nil histogram is empty. The histograms are part of the
// replicated state, so all arithmetic uses integers.
//
// [Add] records a duration, and [Quantile] reads a percentile. The package stores nothing itself.
package spans
