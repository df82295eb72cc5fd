// Package alerts decides what people are notified of, and remembers which problems a job has and who has acknowledged
// them.
//
// A job's trouble is the set of problems that it has had since its last recovery: failed, missed, slow, late or stuck.
// Trouble is remembered whether or not anyone was notified. The job recovers when an execution succeeds, no other
// execution is slow or stuck, and no work is late or undone.
//
// A notification has two possible destinations: the job's own webhook, and the shared receivers that are configured
// for the members, the cluster or the job's scope. The code calls them own and members. Each destination gets its own
// row in the outbox.
//
// In a job the package writes the trouble, the acknowledgement, the run reported as stuck, the count of refused calls,
// and when finish_by is checked. In an execution it writes the mark Missed and the timer for slowness. It owns
// records.KnownProblems. It sends nothing and never changes what runs: package notices keeps the outbox, the leader's
// Notifier delivers the rows, and package concerns lists what needs attention.
//
// Begin with [RecordEnd] and [NotifyEnd].
package alerts
