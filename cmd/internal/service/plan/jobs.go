package plan

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// maxJobs limits the number of jobs plus needs in a list; a need takes about as much memory as a job. A list thus
// takes at most 150 MB or six times its size.
const maxJobs = 250_000

func tooManyJobs() error {
	return check.Invalidf("more than %d jobs and needs: send them in several lists, without prune", maxJobs)
}

// compactJob is a job of a long list, in about 100 bytes and its text. A decoded job takes ten to twenty times as much,
// so it is decoded again from its source whenever it is needed.
type compactJob[S any] struct {
	step
	source S // unset for deletions
}

// jobSet collects the jobs of a list as they are decoded. The zero value is empty.
type jobSet[S any] struct {
	byName map[string]*compactJob[S]
	needs  int // of all jobs
}

// add adds a job at a position of the list, from 1, or replaces the one with its name. It fails if the list
// is too long.
func (s *jobSet[S]) add(j job.Job, position int, source S) (*compactJob[S], error) {
	s.needs += len(j.Needs) + len(j.WaitFor)
	if len(s.byName)+s.needs >= maxJobs {
		return nil, tooManyJobs()
	}
	return s.put(&compactJob[S]{stepOf(j, position), source}), nil
}

func (s *jobSet[S]) put(j *compactJob[S]) *compactJob[S] {
	if s.byName == nil {
		s.byName = map[string]*compactJob[S]{}
	}
	s.byName[j.name] = j
	return j
}
