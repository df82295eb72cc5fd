// Package placing chooses the members on which executions run. Work reaches it in four forms:
//
//   - A due time comes from the Scheduler. If the execution can start at once, [Fires] names its members in the Fire
//     command that creates it. All other work gets its members by an Assign command.
//   - A run that needs only capacity on a member waits in the backlog. There may be millions, so they stay in the
//     state, and a sweep reads them page by page.
//   - A run that uses resources waits in memory, in a line with the runs that need the same.
//   - A single slot waits in memory too, for a retry or for its turn in a fan-out. A slot is the part of an execution
//     for one member or one item, and a fan-out is an execution whose slots become due one after another.
//
// Package queue decides who is served next, and package placement which members suit a job. This package fills the
// queue from events and reads, runs a round of serving whenever the Dispatcher asks for one, and proposes the
// outcome. It proposes the commands Fire, Assign, Holds and HoldForTest, and writes [members.Member.Reserved]. It sends
// nothing to members: once an assignment is committed, package attempts takes over.
//
// [Parts] lists the pieces. Begin with fires.go, and then read rounds.go.
package placing
