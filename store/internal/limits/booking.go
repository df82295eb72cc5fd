package limits

// MaxBookings is the maximum number of bookings in a cluster, including those that are done.
const MaxBookings = 1_000_000
