package agent

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
)

var _, _ podwait.Source = backend{}, workerBackend{}

// PodWaits implements [podwait.Source].
func (m *member) PodWaits() []task.Wait { return m.executor.Waits() }
