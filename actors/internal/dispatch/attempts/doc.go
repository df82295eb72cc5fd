// Package attempts carries each attempt from its assignment to its end. An attempt is one try of an execution on one
// member. Its fence is a number that identifies the attempt and grows with each assignment.
//
//	assigned ──offer accepted──▶ sent ──AttemptStarted──▶ held ──AttemptDone──▶ Finish is committed
//	    └──────────┴── the member refuses, restarts or stays silent ──┴───────▶ Lost is committed
//
// The package mirrors the open attempts of the replicated state: it reads them once when the leadership begins, and
// then follows the state's events. It sends RunAttempt, CancelAttempt and UpdateAttempt, which are called orders. It
// proposes the commands Finish, Lost, Resume and MarkOrphan, and writes [members.Member.Load]. It does not choose
// members, and knows nothing of the work that waits for them: that is package placing.
//
// [Parts] lists the pieces. Begin with attempt.go, and then read [Orders.advance].
package attempts
