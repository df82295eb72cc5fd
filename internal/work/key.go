package work

// Key identifies a piece of work among those of one job. The zero values of all fields but Date stand for the job's
// regular work on that date.
type Key struct {
	Date int32

	// Subject is a digest of the booking key, or of the values and items that a person gave to the chain's first run.
	Subject uint64

	// Occurrence is the due time of the chain's first run, in Unix nanoseconds. It is set only if the date has several
	// due times and each of them counts: in a backfill, and for a job with for_date.
	Occurrence int64

	// Origin is the id of the chain's first execution. It is set from the first job on that takes results or items
	// from its parent, because no other chain brings the same input.
	Origin uint64
}

// Keyed is a record that belongs to a piece of work: an execution, a row of the chain outbox, or undone work.
type Keyed interface {
	GetDate() int32
	GetSubject() uint64
	GetOccurrence() int64
	GetOrigin() uint64
}

// KeyOf returns the key of a record's work.
func KeyOf(r Keyed) Key {
	return Key{Date: r.GetDate(), Subject: r.GetSubject(), Occurrence: r.GetOccurrence(), Origin: r.GetOrigin()}
}

// OfDate returns the key of the work with the same date and subject that names no due time and no chain.
func (k Key) OfDate() Key { return Key{Date: k.Date, Subject: k.Subject} }

// Covers reports whether a success for k does the work other. Work that names no due time is done by any due time of
// its date, and likewise for chains.
func (k Key) Covers(other Key) bool {
	return k.OfDate() == other.OfDate() &&
		(other.Occurrence == 0 || other.Occurrence == k.Occurrence) &&
		(other.Origin == 0 || other.Origin == k.Origin)
}
