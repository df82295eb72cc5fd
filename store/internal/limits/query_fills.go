package limits

// The closed list of shared tables in Fill.of. The first ones drop rows when they are full, and the others refuse them.
const (
	TableJobs         = "jobs"
	TableBookingBytes = "bytes of bookings"
)
