// Package backup adapts a state that was read from a backup, so that it can take the place of a cluster's current
// state. Installing the backup unchanged would issue ids twice, repeat work that has run since, and make revoked tokens
// valid again. Begin reading at [Adapt].
//
// # Terms
//
// The replaced state is the cluster's state just before the restore; [WorkOf] extracts what a restore needs from it.
// The restored state is the backup as this package changes it. Every transaction here is on the restored state.
//
// A backup is the cluster's own if the replaced state continues the backup's history. A backup of production is
// production's own, but is foreign to a staging cluster.
//
// The witnesses are the two sources that can tell what has happened since the backup: the replaced state and the
// archive. Work that a witness has seen run does not run again. Work that may have run is in doubt, and
// [Raised.SkipMissed] decides whether it runs. To settle pending work is to decide whether it runs, is left out, or
// is listed as undone work in doubt, which a person retries, marks as done or dismisses.
//
// The plan lists all effects of the restore for the operator. A preview runs the same code as a restore, so the two
// cannot disagree.
//
// # What it writes
//
// The package owns the note of the latest restore in the state's metadata, and [records.InheritedBoots]. It writes into
// the spaces of many other packages; package records declares for each space what a restore does to it. It copies whole
// execution records from the witnesses and marks them as carried over, and it closes executions through package life.
//
// The package reads neither files nor the archive: the caller provides both states and the archive's evidence. Evidence
// that comes after the restore arrives in the package's only command, [LearnCommand].
package backup
