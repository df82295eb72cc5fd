package placement

// Claim is how strongly a member claims its name. Gossip and the state list members independently, so both may list a
// name. The one with the higher claim holds it: it is listed, reached and given work.
//
// A member of the gossip comes first, so that no remote worker can keep a server out. It keeps its claim while it is
// failed, until it leaves, is deleted, or gossip forgets it.
type Claim uint8

const (
	NoClaim Claim = iota // it is not listed
	claimOfLeft
	claimOfRemovedWorker
	claimOfWorker
	claimOfMember
)

// ClaimOf returns the claim of a listed member. A remote worker has left once it is removed.
func ClaimOf(remote, left bool) Claim {
	switch {
	case remote && left:
		return claimOfRemovedWorker
	case remote:
		return claimOfWorker
	case left:
		return claimOfLeft
	}
	return claimOfMember
}

// BarsWorkers reports whether no remote worker may be admitted or linked under the name.
func (c Claim) BarsWorkers() bool { return c > claimOfWorker }
