package reference

import (
	"path"
	"slices"
	"time"
)

// source is what one version of a job watches and listens to.
type source struct {
	pattern, topic string
	since          time.Duration
}

// editTriggers notes the sources of a new version. The earlier ones stay, since an edit keeps the position
// of a trigger.
func (s *Scheduler) editTriggers(j *Job, v *Version) {
	if v.HasTriggers() {
		j.sources = append(j.sources, source{v.Watches, v.Listens, s.Now})
	}
}

// Takes reports whether a file or a message may start the job: only if a trigger had selected it by the time it
// arrived. So what only a wider pattern matches counts from that edit. name is a path or a topic.
func (j *Job) Takes(name string, arrived time.Duration) bool {
	return slices.ContainsFunc(j.sources, func(x source) bool {
		matches, _ := path.Match(x.pattern, name)
		return (matches || x.topic == name) && arrived >= x.since
	})
}
