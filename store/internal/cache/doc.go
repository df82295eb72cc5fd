// Package cache has the in-memory structures that one server derives from its state, mostly to answer queries quickly.
// They are in no snapshot and no hash, and the package writes no record.
//
// [VersionCache] and [JobIndex] follow from the records alone, so they give the same answers on every server.
// [EndCounts] and [Streaks] also remember executions that this server has seen and the history has since dropped. They
// can differ between servers, so no command may base a decision on them.
//
// The zero value of each type is empty and ready for use. No type is safe for concurrent use. Package txn rebuilds the
// structures after a snapshot, and repairs them after a log entry is rolled back.
package cache
