package reference

import (
	"cmp"
	"slices"
	"time"
)

// Booking asks for one run. Files and messages become bookings too.
type Booking struct {
	Key    string
	At     time.Duration // 0: now
	Values map[string]string
	Member string // that has the file

	Arrived       time.Duration // of its file or message; 0: it has none, or that is known to be new
	AwaitsArchive bool          // it is held only until an archive is read
	AskedFor      bool          // by a request or call, whose sender may repeat the key

	interrupted bool // a restore has cancelled its run

	author string
	date   string
	asap   bool // it was made for now, not for a time
}

// bookings are those of one job.
type bookings struct {
	waiting   []Booking // by time and key
	held      []Booking // likewise; see held.go
	done      map[string]bool
	discarded map[string]bool     // those of done that have not run
	seenBy    map[string][]string // the members that have seen the file of a key, in that order

	doubtUntil time.Duration // a file or message that had arrived by then may have run before a restore
}

// maxBookedAhead is how many booked runs of a job may wait for members.
const maxBookedAhead = 100

// Book stores a booking. Each key runs once; before its time, the same key replaces it, and until it starts, the
// same key with a future time does.
func (s *Scheduler) Book(j *Job, b Booking) {
	j.bookings.see(b)
	if j.bookings.repeats(b, s.Now) {
		return
	}
	held := j.bookings.heldIndex(b.Key)
	if held >= 0 {
		b.AwaitsArchive = j.bookings.held[held].AwaitsArchive
	} else {
		b.AwaitsArchive = s.ArchiveUnread && b.AskedFor && j.bookings.index(b.Key) < 0
	}
	isHeld := held >= 0 || j.bookings.mayHaveRun(b) || b.AwaitsArchive
	j.bookings.dropHeld(b.Key)
	s.CancelBooking(j, b.Key)
	b.At, b.asap = cmp.Or(b.At, s.Now), b.At == 0
	b.author = s.Author
	b.date = s.dateAt(j, b.At)
	if isHeld {
		s.holdBooking(j, b)
		return
	}
	j.bookings.waiting = append(j.bookings.waiting, b)
	j.bookings.sort()
}

// repeats reports whether the key of a booking has run, or is about to.
func (bs *bookings) repeats(b Booking, now time.Duration) bool {
	stays := func(o Booking) bool { return o.Key == b.Key && (o.interrupted || max(o.At, b.At) <= now) }
	return bs.done[b.Key] || slices.ContainsFunc(bs.waiting, stays) || slices.ContainsFunc(bs.held, stays)
}

// index returns the position of a key among those that wait, or -1.
func (bs *bookings) index(key string) int {
	return slices.IndexFunc(bs.waiting, func(b Booking) bool { return b.Key == key })
}

func (bs *bookings) sort() {
	byTime := func(a, b Booking) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Key, b.Key)) }
	slices.SortFunc(bs.waiting, byTime)
	slices.SortFunc(bs.held, byTime)
}

// redateBookings keeps the bookings that were made for now due after the time has stepped back, in their order.
func (s *Scheduler) redateBookings(now time.Duration) {
	var ahead []*Booking
	for _, j := range s.jobs {
		for i, b := range j.bookings.waiting {
			if now < b.At && (b.asap || b.At <= s.Now) {
				ahead = append(ahead, &j.bookings.waiting[i])
			}
		}
	}
	for i, b := range ahead {
		if b.asap {
			b.At = now - time.Duration(len(ahead)-i)
		}
	}
	for _, j := range s.jobs {
		j.bookings.sort()
	}
}

// CancelBooking removes a booking that waits. One that is held is discarded, unless it only awaits an archive.
func (s *Scheduler) CancelBooking(j *Job, key string) {
	if i := j.bookings.heldIndex(key); i >= 0 && !j.bookings.held[i].AwaitsArchive {
		j.bookings.discard(key)
	}
	j.bookings.dropHeld(key)
	j.bookings.waiting = slices.DeleteFunc(j.bookings.waiting, func(b Booking) bool { return b.Key == key })
}

// bookingStep says when the first booking becomes a run: once the job can start it at once, or at its start deadline,
// to be skipped.
func (s *Scheduler) bookingStep(j *Job) Step {
	at := Never
	if waiting := j.bookings.waiting; len(waiting) > 0 && !s.paused && !j.Disabled && !j.over && !s.held(j, s.Now) {
		if s.takesBooking(j) {
			at = waiting[0].At
		} else if j.StartDeadline > 0 {
			at = waiting[0].At + j.StartDeadline
		}
	}
	return step(Subject{Kind: OpenBooking, Job: j}, at)
}

func (s *Scheduler) takesBooking(j *Job) bool {
	ahead := where(j.open, func(r *Run) bool { return r.Cause == Booked && r.Phase < Started })
	return len(where(j.open, (*Run).fills)) < j.room() && len(ahead) < maxBookedAhead
}

// openBooking turns the first booking into a run, if its step is due.
func (s *Scheduler) openBooking(j *Job) {
	if s.bookingStep(j).At <= s.Now {
		s.runBooking(j)
	}
}

// startsBooking reports whether a booking takes the room that a run of its job has just left.
func (s *Scheduler) startsBooking(j *Job) bool {
	failing := s.pause(j.failurePause())
	paused := s.paused || (failing != nil && failing.From == s.Now) ||
		slices.ContainsFunc(s.holds, func(h *hold) bool { return covers(h.Definition, j) })
	return len(j.bookings.waiting) > 0 && j.bookings.waiting[0].At <= s.Now &&
		!paused && !j.Disabled && !j.over && s.takesBooking(j)
}

func (s *Scheduler) runBooking(j *Job) {
	hasRoom := s.takesBooking(j)
	b := j.bookings.take(j.bookings.waiting[0].Key)
	r := s.create(j, Run{Cause: Booked, Due: b.At, Date: b.date, given: b.Values, file: b.Key, starter: b.author})
	if b.Member != "" && j.Everywhere {
		r.pinned = []string{b.Member} // each member has its own files
	}
	switch {
	case s.Now > s.expiry(r), s.Now == s.expiry(r) && !hasRoom:
		s.expire(r)
	case s.Now >= j.Expires:
		s.close(r, Skipped, "over")
	default:
		s.admit(r)
	}
}

func (bs *bookings) see(b Booking) {
	if bs.seenBy == nil {
		bs.seenBy = map[string][]string{}
	}
	if b.Member != "" && !slices.Contains(bs.seenBy[b.Key], b.Member) {
		bs.seenBy[b.Key] = append(bs.seenBy[b.Key], b.Member)
	}
}

// seenBy returns the members that have seen the file of a run, or that its member_of stands for, or nil.
func (r *Run) seenBy() []string {
	if members := r.parentMembers(); len(members) == 1 || r.followsMembers() {
		return members
	}
	return r.Job.bookings.seenBy[r.file]
}

// take removes a booking, and remembers its key.
func (bs *bookings) take(key string) (b Booking) {
	if i := bs.index(key); i >= 0 {
		b = bs.waiting[i]
		bs.waiting = slices.Delete(bs.waiting, i, i+1)
	}
	bs.dropHeld(key)
	if bs.done == nil {
		bs.done = map[string]bool{}
	}
	bs.done[key] = true
	return b
}
