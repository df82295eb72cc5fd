// Package queue decides which waiting work gets the slots and resources that are free. docs/reference/waiting-reference.md has its rules in
// the words of users.
//
// A [Queue] holds the waiters: runs, retries and items. Runs that need only a slot may be millions, so they stay in the
// state, and its [Backlog] pages through them. A [Round] serves both in one order:
//
//  1. by rank, which stands for the priority;
//  2. by load: an item counts the items of its run that are in progress, and any other waiter counts 0;
//  3. by age. A list without parallel is as old as the end of its latest item;
//  4. by slot.
//
// The package sends nothing, and does not know what runs or why a member suits: a round asks its [Cluster].
package queue
