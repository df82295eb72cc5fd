package txn

// ScopeOf returns the scope of a job, or "" if it is gone.
func (tx *Tx) ScopeOf(uid uint64) string {
	if j := tx.Job(uid); j != nil {
		return j.Scope
	}
	return ""
}
