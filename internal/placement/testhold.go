package placement

// Kinds of events about what a test run holds of the cluster's resources.
const (
	EventTestHolds    = "test_holds"    // it has taken them, or renewed its hold
	EventTestReleased = "test_released" // it has ended, or its hold has expired
)

// MaxTestHolds is how many test runs of one scope can hold resources at a time. Every entry rewrites their list.
const MaxTestHolds = 16
