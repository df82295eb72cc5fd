// Package upgrade raises the version of Apply, which selects the rules by which log entries change the state. The
// leader proposes a raise once all servers support the new version. Begin reading at [RaiseVersion], which runs all
// migrations in order. Most migrations are declared in the package that owns the migrated records.
//
// The package also keeps the report of dropped writes. Release 1.0.0 refused some jobs when it replayed the log of an
// earlier release, although clients had been told that their writes had succeeded. Package store detects these writes
// during a replay. They are reported and never repeated: a user may have replaced the job by now, and the work would
// then run twice.
//
// The package writes the report (records.Dropped) and, in the state's metadata, the version and notes on the release
// that the cluster came from. Its own migrations set the scope in the states of jobs, and add index keys for jobs and
// open executions. It does not decide when to raise the version. Package feature lists what each version has brought.
package upgrade
