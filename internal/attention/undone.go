package attention

// The limits of the records of undone work. Beyond them, a job's oldest are only counted.
const (
	// MaxUndone is how many a job keeps: the largest backfill, and as much again.
	MaxUndone = 1000

	// CrowdedUndone is how many the cluster may have before FewUndone applies: some tens of megabytes.
	CrowdedUndone = 100_000

	// FewUndone is how many a job can always keep, and how many a list of all jobs shows of each.
	FewUndone = 20
)

// The names of a dismissal, by which a person lets undone work go.
const (
	ActionDismiss = "dismiss"   // in the audit log
	Dismissed     = "dismissed" // as the reason of an event
)
