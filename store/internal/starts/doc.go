// Package starts applies the commands that create executions, and the commands that change when a job is next due.
//
//	Fire                             the leader fires or skips due times, and starts due bookings
//	Trigger                          a job runs by hand, after its parent job, or when a machine boots
//	Book, CancelBooking, SettleHeld  one execution is requested under a key, for now or for later
//	StartBackfill, CancelBackfill    jobs run for past dates
//	Ping                             a job that runs outside the cluster reports its start or end
//	MoveDue, SetClock, RerunEarly    a zone, a calendar, a pause or the cluster's time has changed
//
// The package uses these terms:
//
//   - A job's head is its first due time that has been neither fired nor skipped.
//   - A decision says which due times from the head on are skipped, which are fired, and where the new head is.
//   - A stamp is the time that the leader has written into a log entry. It is the present for the entry's commands.
//     Times of type int64 are Unix nanoseconds.
//   - A command is outdated if the state has changed since the leader computed the command. It is refused, so that the
//     leader can compute it again.
//
// The package owns [records.Boots], and creates the records of bookings and backfills, which package bookings maintains
// from then on. In a job it writes how far the schedule is decided, and the latest ping. In a new execution it writes
// what the execution is for: due time, date, given values, chosen items and author. [SetClock] shifts the timers of all
// open executions.
//
// Only the leader computes due times and dates, for example with [PlanBackfill] and [PlanRerun]; the commands check and
// record them. Whether a new execution starts at once or waits is decided by package life, and repairs belong to
// package repairs. Begin reading with the function fire and with [applyDecision].
package starts
