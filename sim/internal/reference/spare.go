package reference

import "slices"

// This file models the spare slots of docs/reference/waiting-reference.md. A member with the default number of slots takes a job that has no
// attempt there, unless it would still be full if each job had only one attempt.

// spare is the resource that counts a member's slots in use beyond each job's first attempt.
const spare = "spare slots"

// holderPrefix begins the name of the resource that counts a job's attempts on a member.
const holderPrefix = "attempts of job "

// hasSpare reports whether a member has spare slots. It is false for the machine of a job that runs elsewhere.
func (s *Scheduler) hasSpare(member string) bool {
	return slices.ContainsFunc(s.Members, func(m *Member) bool { return m.Name == member && m.HasSpare })
}

// noteHolder counts an attempt that takes n slots of a member with spare slots.
func (used amounts) noteHolder(member, job string, n int) {
	if used[site{member, holderPrefix + job}] > 0 {
		used[site{member, spare}] += n
	}
	used[site{member, holderPrefix + job}]++
}

// spareFor returns how many slots a job may use beyond those of a member.
func (used amounts) spareFor(member, job string) int {
	if used[site{member, holderPrefix + job}] > 0 {
		return 0
	}
	return used[site{member, spare}]
}
