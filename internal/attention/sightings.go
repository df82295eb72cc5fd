package attention

// MaxSightings is how many problems the leader records for its successor. Every status reads all of them.
const MaxSightings = 1000
