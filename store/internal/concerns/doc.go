// Package concerns finds the problems of jobs that need a person's attention.
//
// A concern is one problem of one job, such as a failed run or a missing secret; package attention lists the kinds. The
// culprit of a concern is the job that has to run to end the problem, and the broken execution is the culprit's
// execution to repair. For example, if "report" needs "import" and execution 41 of "import" fails, "report" gets the
// concern "stranded", with the culprit "import" and the broken execution 41.
//
// Concerns are derived from the records for each request, so they are never out of date, and the package writes
// nothing. The state does not know the cluster's members, so the kinds "unplaced" and "waiting" are only suspicions,
// which the leader confirms. Acknowledged concerns are listed too, with their acknowledgement.
//
// Begin with [List], which runs each check on the jobs that an index selects for it.
package concerns
