// Package stats keeps the statistics of runs: how many succeeded and failed, how long they took, and what they cost.
//
// In a job it maintains the counters of successes and errors, the latest outcome and failure, the run times, the usual
// number of items, and the use of CPU and memory. It also writes the cluster's daily counts (records.Days), and feeds
// the cache of failure streaks. In an execution it writes only sums of costs. It neither decides outcomes nor counts
// skips: packages life and history do.
//
// An execution can end twice. If it was closed as lost and its member returns with the attempt, the execution is
// reopened. The counts of the first end are then taken back, and the second end is counted in their place. What the
// first end has caused, such as a notification or a dependent job's run, is not undone.
//
// Begin with [CountEnd]. [UncountEnd] and [IsOutdated] deal with reopened executions.
package stats
