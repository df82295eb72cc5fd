package job

// SameButForDays reports whether two jobs have the same schedule, apart from their Days.
func SameButForDays(a, b Job) bool {
	b.Days = a.Days
	return a.SameSchedule(b)
}
