package placement

// MemberStatus is the status of a member according to gossip.
type MemberStatus uint8

// The statuses of a member, from the most present to the least.
const (
	MemberAlive MemberStatus = iota
	MemberSuspect
	MemberFailed
	MemberLeft
)
