// Package members is the leader's table of the cluster's members. A [Member] combines what the Roster says about a
// member, what the member's heartbeats report, and its session: its registration with this leader. The package also
// judges the quality of the leader's link to each member.
//
// Member has only the fields that several parts of the Dispatcher read. What a single part knows about each member is
// in that part, in a [Map]. This package knows nothing of attempts, and proposes no command. Begin with member.go.
package members
