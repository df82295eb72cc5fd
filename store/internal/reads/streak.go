package reads

import (
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/listing"
)

// byFailingSince orders jobs by when their streak began. Jobs that are not failing come first.
func byFailingSince(j *lazy.Job) listing.SortKey {
	s, _ := j.Streak()
	return listing.SortKey{Number: s.Since, Text: j.Name()}
}
