package reference

import (
	"cmp"
	"slices"
	"time"
)

// A booking that may have run before a restore is held, until a person releases or discards it.

// RecalledBooking is a key that a restored cluster knows.
type RecalledBooking struct {
	Booking

	Date, Author string
	SeenBy       []string
	Waits, Held  bool
	Discarded    bool
	Interrupted  bool // it had started, so no other request replaces it
}

// RecallBookings gives a job the bookings that a restore has taken from the snapshot and the archive.
func (s *Scheduler) RecallBookings(j *Job, all []RecalledBooking) {
	bs := &j.bookings
	*bs = bookings{seenBy: bs.seenBy, doubtUntil: bs.doubtUntil}
	for _, b := range all {
		for _, member := range b.SeenBy {
			bs.see(Booking{Key: b.Key, Member: member})
		}
		b.date = b.Date
		b.author = b.Author
		b.interrupted = b.Interrupted
		switch {
		case b.Held:
			bs.held = append(bs.held, b.Booking)
		case b.Waits:
			bs.waiting = append(bs.waiting, b.Booking)
		case b.Discarded:
			bs.discard(b.Key)
		default:
			bs.take(b.Key)
		}
	}
	bs.sort()
}

// HasSeveralParts reports whether a run of a version may succeed for only some of its items or members.
func (v *Version) HasSeveralParts() bool { return v.fansOut() || v.several }

// waitAgain turns a run that has not started back into its booking.
func (bs *bookings) waitAgain(r *Run) {
	b := Booking{Key: r.file, At: r.Due, Values: r.given, author: r.starter, date: r.Date}
	if seenBy := bs.seenBy[r.file]; seenBy != nil {
		b.Member = seenBy[0]
	}
	delete(bs.done, r.file)
	bs.waiting = append(bs.waiting, b)
	bs.sort()
}

func (bs *bookings) heldIndex(key string) int {
	return slices.IndexFunc(bs.held, func(b Booking) bool { return b.Key == key })
}

// mayHaveRun reports whether a new booking is for a file or message from before a restore that did not know them all.
func (bs *bookings) mayHaveRun(b Booking) bool {
	return bs.doubtUntil != 0 && b.Arrived != 0 && b.Arrived <= bs.doubtUntil && bs.index(b.Key) < 0
}

// holdBooking holds a booking. A run that is skipped at once stands for it in the list of undone work.
func (s *Scheduler) holdBooking(j *Job, b Booking) {
	j.bookings.held = append(j.bookings.held, b)
	j.bookings.sort()
	if !s.recalling {
		r := s.create(j, Run{Cause: Booked, Due: b.At, Date: b.date, given: b.Values, file: b.Key, Recalled: true})
		r.PredatesRestore = true
		s.close(r, Skipped, restored)
	}
}

// SettleHeld releases or discards the held booking with a key, or all of a job if that is "". The key of one that is
// discarded runs nothing again.
func (s *Scheduler) SettleHeld(j *Job, key string, release bool) {
	bs := &j.bookings
	chosen := where(bs.held, func(b Booking) bool { return cmp.Or(key, b.Key) == b.Key })
	for i, b := range chosen {
		if release {
			bs.release(b, s.Now-time.Duration(len(chosen)-i)) // they keep their order
		} else {
			bs.discard(b.Key)
		}
	}
}

// discard uses a key up without a run.
func (bs *bookings) discard(key string) {
	bs.take(key)
	if bs.discarded == nil {
		bs.discarded = map[string]bool{}
	}
	bs.discarded[key] = true
}

func (bs *bookings) releaseAll(now time.Duration) {
	for _, b := range slices.Clone(bs.held) {
		bs.release(b, now)
	}
}

// release lets a held booking wait. Its start deadline counts from now.
func (bs *bookings) release(b Booking, now time.Duration) {
	bs.dropHeld(b.Key)
	b.At = max(b.At, now)
	bs.waiting = append(bs.waiting, b)
	bs.sort()
}

func (bs *bookings) dropHeld(key string) {
	bs.held = slices.DeleteFunc(bs.held, func(b Booking) bool { return b.Key == key })
}
