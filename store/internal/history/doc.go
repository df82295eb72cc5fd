// Package history decides which closed executions a job keeps, removes the others, and passes closed executions to the
// archive.
//
// A job keeps its latest runs up to its limit, its latest failure, and separately its latest skips. The package uses
// these terms:
//
//   - A notable execution is a failure, a miss or a repair.
//   - An execution that is set aside stays in the state, but no longer counts against the job's limit.
//   - A cut is the creation time from which a history is complete. Each job has one, and so has the cluster. Lists use
//     the cut to warn that older executions are missing.
//   - A gap is a row of the archive that describes history which the archive lacks.
//
// However history leaves the state, it must move the cut, and leave an archive row or a gap (docs/dev/decisions/019).
// [Drop] sees to both, so remove executions only through Drop.
//
// The package deletes from records.Executions and records.Definitions. It writes the cuts, a job's counts of skips,
// and what a chain remembers of failures that have left the history. In a closed execution it writes how the record is
// kept: merged skips, the mark Aside, the archive row, and the values of parameters. It closes no execution. The
// cluster's limits of age and size are in package retention, and the archive's outbox is in package archive.
//
// Begin with [Trim] and [Drop].
package history
