// Package catalog stores versions of definitions, and keeps the indices of what each job's definition refers to.
//
// A named definition is a calendar, a pause, a resource or a scope. Its ref is its kind and name, such as
// "calendar/holidays", and its users are the jobs that name it or, for a pause, that it holds. Every change raises the
// catalog's revision, by which commands that were computed from older definitions are recognized. A change may also
// begin a walk, in which the leader goes through the definition's users in batches and recomputes their next due
// times.
//
// The package writes records.Named, records.Walks and records.FormerScopes, and the indices of dependencies, secrets,
// users and watched triggers. In a job it writes the next due time, the oldest version kept, and the state of
// pause_after. In an execution it writes which pause the run's failure has caused, and whether the run is under a
// quota.
//
// It declares no command, and validates no definition: package edits does both. Package defs reads and interprets what
// is stored here.
//
// Begin with [PutNamed] and [DeleteNamed]. [ReindexJob] and [TrimJobVersions] serve the edit of a job.
package catalog
