package scenario

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// The verbs of steps that administer jobs and the cluster. Only the model takes them. Each has two words, so that
// none can be mistaken for the name of a job.
const (
	StepRename               StepVerb = "rename job"
	StepDetach               StepVerb = "detach job"  // the jobs of other scopes no longer depend on it
	StepApply                StepVerb = "apply batch" // all of its writes take effect, or none
	StepRerunEarly           StepVerb = "rerun early" // the due times that a clock ahead has fired too early
	StepPauseWrites          StepVerb = "pause writes"
	StepResumeWrites         StepVerb = "resume writes"
	StepAcknowledge          StepVerb = "acknowledge job"
	StepUnacknowledge        StepVerb = "unacknowledge job"
	StepAcknowledgeProblem   StepVerb = "acknowledge problem"
	StepUnacknowledgeProblem StepVerb = "unacknowledge problem"
	StepPutSecret            StepVerb = "put secret"
	StepDeleteSecret         StepVerb = "delete secret"
	StepPutToken             StepVerb = "put token"
	StepDeleteToken          StepVerb = "delete token"
	StepPutCluster           StepVerb = "put cluster"
	StepFlushArchive         StepVerb = "flush archive"
)

var adminVerbs = []StepVerb{
	StepRename, StepDetach, StepApply, StepRerunEarly, StepPauseWrites, StepResumeWrites,
	StepAcknowledge, StepUnacknowledge, StepAcknowledgeProblem, StepUnacknowledgeProblem,
	StepPutSecret, StepDeleteSecret, StepPutToken, StepDeleteToken, StepPutCluster, StepFlushArchive,
}

// Administers reports whether v is one of the verbs that administer jobs and the cluster.
func (v StepVerb) Administers() bool { return slices.Contains(adminVerbs, v) }

var (
	scopeOption = plain("scope", "a scope", func(s *Step) *string { return &s.Scope })
	forOption   = duration("for", func(s *Step) *time.Duration { return &s.For })
)

// changeableOptions are the settings that a step can change. The promises take the others as fixed.
var changeableOptions = slices.DeleteFunc(slices.Clone(clusterOptions), func(o option[Cluster]) bool {
	return !slices.Contains([]string{"lost-after", "misfire-after", "notify-when"}, o.word)
})

// With returns c with the settings of a [StepPutCluster].
func (c Cluster) With(changes Cluster) Cluster {
	c.LostAfter = cmp.Or(changes.LostAfter, c.LostAfter)
	c.MisfireAfter = cmp.Or(changes.MisfireAfter, c.MisfireAfter)
	c.NotifyWhen = cmp.Or(changes.NotifyWhen, c.NotifyWhen)
	return c
}

// Writes returns the jobs that s writes, alone or in a batch.
func (s Step) Writes() (jobs []Job) {
	if s.Verb == StepPut {
		s.Put.Name = s.Job
		return []Job{s.Put}
	}
	for _, write := range s.Batch {
		jobs = append(jobs, write.Writes()...)
	}
	return jobs
}

// AllJobs returns the jobs of s, followed by those that its steps write.
func (s *Scenario) AllJobs() []Job {
	jobs := slices.Clone(s.Jobs)
	for _, st := range s.Steps {
		jobs = append(jobs, st.Writes()...)
	}
	return jobs
}

var batchVerbs = vocabulary[StepVerb]{kind: "write", words: []StepVerb{StepPut, StepDelete}}

// readBatch reads writes that are separated by |, to the end of the line.
func readBatch(l *line) (batch []Step) {
	var names []string
	for more := true; more; more = l.accept("|") {
		part := &line{no: l.no, toks: l.toks[l.pos:]}
		if end := slices.Index(part.toks, token{text: "|"}); end >= 0 {
			part.toks = part.toks[:end]
		}
		write := readStep(part, batchVerbs.read(part))
		part.end()
		l.fail(part.err)
		l.pos += len(part.toks)
		batch, names = append(batch, write), append(names, write.Job)
	}
	unique(l, names)
	return batch
}

func showBatch(batch []Step) string {
	texts := make([]string, len(batch))
	for i, write := range batch {
		texts[i] = write.String()
	}
	return strings.Join(texts, " | ")
}
