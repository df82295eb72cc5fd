package rehearse

import (
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// book writes the bookings of a job from after a time to the end of the day.
func (w *world) book(j *Job, after time.Time) error {
	for i, at := range j.Booked {
		if !at.After(after) || !at.Before(w.day.To) {
			continue
		}
		def, _ := w.state.InForce(j.Name)
		request := &orrerypb.BookRequest{Name: j.Name, Key: strconv.Itoa(i), AtNs: wire.Nanos(at)}
		book := &orrerypb.Book{Request: request, Base: def.Base(), Date: int32(j.DateAt(w.day.Config, at))}
		if answer := w.apply(&orrerypb.Command{Body: &orrerypb.Command_Book{Book: book}}); answer.GetCode() != "" {
			return check.Invalidf("job %q: %s", j.Name, answer.GetText())
		}
	}
	return nil
}
