package job

// Omitted says which of a few keys a write has left out. Those keep their stored values, and only a value that is
// written out changes them: the author's file or client may be older than the key, and would silently change what runs.
type Omitted uint32

// The keys that a write does not remove by leaving them out.
const (
	OmittedWorkingDays Omitted = 1 << iota
	OmittedApproval
	OmittedDisabled // only in a list of definitions: Dkron's routes replace that field
)

// Inheriting returns j with the values that stored has for the omitted keys. stored is zero if the job is new.
func (j Job) Inheriting(stored Job, omitted Omitted) Job {
	if omitted&OmittedWorkingDays != 0 {
		j.WorkingDays = stored.WorkingDays
	}
	if omitted&OmittedApproval != 0 {
		j.Approval = stored.Approval
	}
	if omitted&OmittedDisabled != 0 {
		j.Disabled = stored.Disabled
	}
	return j
}
