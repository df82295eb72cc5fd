// Package leader answers the queries with which the leader's actors find their work: due jobs ([Due]), executions that
// wait for members ([Waiting]), expired timers ([Timers]), triggers to watch ([Watches]), and the rows of the outboxes
// ([Outbox], [Notifications], [NextArchiveWork]).
//
// A job's head is its first due time that is not decided yet, that is, neither fired nor skipped. An outbox holds
// effects that are committed but not yet carried out.
//
// The queries run between two log entries and must be quick, so they read indices or bounded pages: the cost depends on
// the size of the answer, not on the size of the state. The package writes nothing and checks no rights; package reads
// answers clients. Package store publishes the queries as methods of its State, and the types as aliases.
package leader
