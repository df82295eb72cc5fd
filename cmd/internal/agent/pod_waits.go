package agent

import "github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"

var _, _ podwait.Source = backend{}, workerBackend{}

// PodWaits implements [podwait.Source].
func (m *member) PodWaits() (all []podwait.Wait) {
	for _, w := range m.executor.Waits() {
		all = append(all, podwait.Wait{
			Execution: uint64(w.Attempt.Execution), Fence: w.Fence, Job: w.Job, Text: w.Text, Since: w.Since,
		})
	}
	return all
}
