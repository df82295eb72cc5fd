// Package bookings keeps the records of bookings and backfills in step with their executions.
//
// A booking is a request for one run of a job, identified by a key. It waits, then has an open execution, and is then
// done. A done booking is kept for a while, so that a repeated request starts nothing and a failure can be retried. A
// held booking may already have run before a restore, and waits for a person's decision.
//
// A backfill runs jobs for past dates. Its record has one part for each job, which counts the outcomes of that job's
// runs.
//
// The package owns records.Bookings, the indices of waiting, held, done and failed bookings, and their counts in jobs.
// It updates the counts in records.Backfills. In an execution it writes the links to a backfill, to a repaired booking
// and to a superseding run, and the members on which a file's run is placed. It accepts no request and starts no run:
// packages starts and life do.
//
// Begin with [Set], which stores a booking, and [CountInBackfill].
package bookings
