// Package orrery is the scheduler's domain model: jobs, schedules, executions and attempts, and
// the decisions that depend only on them. Start with [Job], [ParseSchedule] and [Decide].
//
// Everything here is a value or a pure function. Functions that depend on the time take it as
// an argument. The package imports nothing else from this module, opens no files, reads no
// clock and starts no goroutines, so it can be used and tested without a cluster.
package orrery
