package pod

import (
	"context"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// podLogs copies the logs of a pod's containers to an output. Only one goroutine may use it.
type podLogs struct {
	ctx       context.Context // ends all requests
	namespace Namespace
	pod       string
	out       *task.Output
	keeper    task.Keeper // nil: no later supervisor continues the output

	withheld bool // its secrets are unknown, so nothing is copied
	logs     map[string]*containerLog
	initDone chan struct{} // of the latest init container, whose lines precede those of later containers; nil: none
}

func (l *podLogs) withhold(why string) {
	l.withheld = true
	l.out.Note("no further output, since its secrets cannot be masked: " + why)
}

// follow copies, in the background, the log of each container that has started.
func (l *podLogs) follow(p *Pod) {
	for _, c := range p.containers() {
		log := l.logs[c.Name]
		if log == nil && c.hasLog() && !l.withheld {
			log = l.start(p, c)
		}
		if log != nil && c.exit() != nil && !log.restarts {
			log.drains.Store(true)
			log.end()
		}
	}
}

func (l *podLogs) start(p *Pod, c containerStatus) *containerLog {
	log := &containerLog{podLogs: l, container: c.Name, restarts: p.isSidecar(c.Name), done: make(chan struct{})}
	log.ended, log.end = context.WithCancel(l.ctx)
	if c.Name != p.main().Name {
		log.side = l.out.Side(c.Name, c.RestartCount == 0)
	}
	if l.logs == nil {
		l.logs = map[string]*containerLog{}
	}
	l.logs[c.Name] = log
	go log.run(l.initDone)
	if p.isInit(c.Name) && !log.restarts {
		l.initDone = log.done
	}
	return log
}

// complete copies the rest of each log of a pod that has ended. It reports whether lines of the job's container may be missing.
func (l *podLogs) complete(p *Pod) (isCut bool) {
	l.follow(p)
	for _, c := range p.containers() {
		if log := l.logs[c.Name]; log != nil {
			log.drains.Store(c.State.Running == nil) // also if the status has lost its exit code
		}
	}
	for _, log := range l.logs {
		log.end()
	}
	for _, log := range l.logs {
		<-log.done
		isCut = isCut || (log.cut && log.side == nil)
	}
	return isCut || l.withheld
}

// blame makes a container's last lines the excerpt of the failure. Call it after complete.
func (l *podLogs) blame(container string) {
	if log := l.logs[container]; log != nil && log.side != nil {
		log.side.Blame()
	}
}
