package members

import "time"

// LongLease is the length of the lease that a cluster's only server grants to its own member. It is long enough to
// upgrade an agent or to repair its configuration. It is no longer, because retries wait that long after the server has
// moved to another machine.
const LongLease = 10 * time.Minute

// IsOnlyVoter reports whether m is the leader's own member, and no other server could be elected.
func (t *Table) IsOnlyVoter(m *Member) bool { return t.IsSelf(m) && len(t.lead.Log.Servers()) == 1 }
