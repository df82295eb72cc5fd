// Package dues records which due times each job has fired, so that no due time fires twice, whatever the clocks do.
//
// A job's head is its first undecided due time. When the cluster's time steps back, the head returns to the present,
// so due times that were only skipped become due again. The head must then pass over the due times that have already
// fired. The history cannot tell the two kinds apart, because it may be short or cleared. So each job stores its fired
// due times as a compact set of spans (package fired, docs/dev/decisions/010).
//
// A job can have decided a due time that is still in the future, for two reasons:
//
//   - An early run: the cluster's time was ahead, and has stepped back. If the time steps from 03:00 to 02:00, the run
//     for 02:30 was early.
//   - A claim: a job that runs outside Orrery has sent its ping up to a minute before the due time.
//
// The package owns a job's sets of fired and early due times, and moves the job's last decided time back. In
// executions it writes only the marks Early and Overtaken. It computes no due time and creates no execution: the
// leader does the first, and package starts the second.
//
// Begin with [TryFire], and then read [Undecide].
package dues
