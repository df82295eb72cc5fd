package job

import "slices"

// ChangesNeeds reports whether an edit makes a job run after other jobs than before. A renamed job is still the same
// job: wasRenamed recognizes that, and may be nil if both definitions use the current names.
func ChangesNeeds(before, after *Job, wasRenamed func(from, to string) bool) bool {
	isNew := func(need Need) bool {
		return !slices.ContainsFunc(before.Needs, func(was Need) bool {
			return was.Job == need.Job || (wasRenamed != nil && wasRenamed(was.Job, need.Job))
		})
	}
	return len(before.Needs) != len(after.Needs) || slices.ContainsFunc(after.Needs, isNew)
}

// ChangesSources reports whether an edit makes a job take its parameters or items from other jobs than before. A
// chained execution that already waits then keeps the former definition. wasRenamed is as in [ChangesNeeds].
func ChangesSources(before, after *Job, wasRenamed func(from, to string) bool) bool {
	takesValues := len(after.Params) > 0 || after.Each.From != ""
	return takesValues && ChangesNeeds(before, after, wasRenamed)
}
