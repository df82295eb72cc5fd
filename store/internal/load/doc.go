// Package load reads and decodes single records, and lists the ids in indices. It writes nothing, caches nothing and
// checks no rights. Each call returns a fresh copy, which the caller may modify.
//
// The functions see only what has been written to the kv.Tx. A transaction defers the writing of jobs, executions and
// slots, so a command must read those through txn.Tx to see the earlier changes of its own log entry.
//
// A uid is the number that identifies a job. A job keeps its uid when it is renamed, and a new job with the name of a
// deleted job gets a new uid.
package load
