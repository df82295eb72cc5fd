package pod

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// attempt is the [task.Task] of a pod. One goroutine leads it from launch or takeOver, through follow, to its exit.
type attempt struct {
	*task.Stopping
	site         *site
	run          *orrerypb.RunAttempt
	owner        Owner
	name         string // of the pod
	startTimeout time.Duration
	inherited    bool // an earlier supervisor has started it

	keeper  task.Keeper
	out     *task.Output
	logs    *podLogs
	changed <-chan struct{} // signals a new view

	mayExist  bool      // a create was sent, and not refused
	idleSince time.Time // start_timeout counts from here
	givenUp   *problem  // why it will not start; nil: it may
	progress  task.Progress
	wait      *problem        // the latest; nil: there was none
	noted     map[string]bool // the causes of waits that are in the output
}

func newAttempt(s *site, run *orrerypb.RunAttempt) *attempt {
	a := &attempt{
		Stopping:     task.NewStopping(),
		site:         s,
		run:          task.WithoutTables(run),
		owner:        ownerOf(run, s.member, s.Client.Namespace()),
		startTimeout: cmp.Or(options.Read(run.GetExecutorConfig()).Duration("start_timeout"), forever),
		idleSince:    time.Now(),
		noted:        map[string]bool{},
	}
	a.name = a.owner.podName()
	return a
}

const forever = 100 * 365 * 24 * time.Hour

// plan returns a plan that calls lead in the background.
func (a *attempt) plan(lead func() task.Exit) task.Plan {
	return task.Plan{
		Remote:  func(k task.Keeper) { a.keeper = k },
		CleanUp: a.remove,
		Start: func(out *task.Output, ended func(task.Exit)) (task.Task, error) {
			a.out = out
			a.logs = &podLogs{ctx: context.Background(), namespace: a.site.Namespace, pod: a.name, out: out, keeper: a.keeper}
			a.changed = a.site.watcher.subscribe(a.name)
			go func() {
				exit := lead()
				a.site.watcher.unsubscribe(a.name)
				ended(exit)
			}()
			return a, nil
		},
	}
}

// takeOver returns how the pod of an earlier supervisor ended.
func (a *attempt) takeOver() task.Exit {
	if !a.keeper.Saved().MayRun {
		return a.neverOpened()
	}
	secrets, err := a.keeper.Secrets()
	a.out.SetSecrets(secrets)
	if err != nil {
		a.logs.withhold(err.Error())
	}
	return a.follow()
}

// checkInterval is how often a pod's time limits are checked, and a failed deletion is repeated.
const checkInterval = time.Second

// follow waits until a pod whose gate may be open has ended, and returns how.
func (a *attempt) follow() task.Exit {
	termed := a.Termed.Done()
	for {
		v := a.site.watcher.view(a.name)
		var wait *problem
		switch {
		case v.gone, v.pod == nil && v.listed, v.pod != nil && v.pod.Ended():
			return a.finish(v)
		case v.pod != nil:
			wait = a.tend(v)
		}
		a.report(cmp.Or(a.site.explain("watch the pod", v.err), wait), true)
		select {
		case <-a.changed:
		case <-time.After(checkInterval):
		case <-termed:
			termed = nil
		}
	}
}

// tend does what a pod needs that has not ended, and returns what it waits for, or nil.
func (a *attempt) tend(v view) *problem {
	p := v.pod
	a.Exited.Store(p.WorkIsOver())
	a.logs.follow(p)
	wait := a.waitOf(p)
	switch {
	case p.Deleted():
	case p.decisive().started():
		a.idleSince = time.Now()
		a.givenUp = nil
	case a.givenUp != nil, v.err != nil: // the latter: it may run by now
	case wait.final:
		a.givenUp = wait
	case time.Since(a.idleSince) > a.startTimeout:
		a.givenUp = wait.after(a.startTimeout)
	}
	return cmp.Or(a.site.explain("stop the pod", a.stopIfDue(p)), wait)
}

// waitOf is [Namespace.waitOf], with what is known beyond the pod's status.
func (a *attempt) waitOf(p *Pod) *problem {
	wait := a.site.waitOf(p)
	switch {
	case wait == nil || !wait.isVague:
		return wait
	case a.wait != nil && a.wait.what == cannotPull: // a kubelet hides the error while it pulls again
		return a.wait
	case time.Since(a.idleSince) >= warningsEvery:
		return wait.withWarning(a.site.warnings.about(a.site.Namespace, p))
	}
	return wait
}

// stopIfDue deletes a pod that must end.
func (a *attempt) stopIfDue(p *Pod) (err error) {
	switch {
	case p.Deleted():
	case a.Termed.Err() != nil, a.givenUp != nil:
		err = a.stopUnlessExited()
	case a.inherited && p.Gated(): // the leader may have given the attempt up since
		err = a.site.Stop(context.Background(), p)
	}
	if kube.CodeOf(err) == http.StatusConflict { // it has changed, as by an earlier supervisor's opening: look again
		return nil
	}
	return err
}

// stopUnlessExited reads the pod, since the watcher may lag. A deletion would hide that it has ended by itself.
func (a *attempt) stopUnlessExited() error {
	p, err := a.site.get(context.Background(), a.name)
	if err != nil || p.WorkIsOver() {
		return unlessGone(err)
	}
	return a.site.stopWithin(context.Background(), p, a.longestGrace())
}

// longestGrace returns how long the pod may take to stop, at most. Only a lease limits that. The first deletion must say so,
// because a kubelet that is stopping a container ignores a second one.
func (a *attempt) longestGrace() time.Duration {
	switch {
	case !a.owner.Leased:
		return forever
	case a.Killed.Err() != nil:
		return time.Second
	}
	return time.Duration(a.run.GetKillGraceNs())
}

// maxNotes bounds the waits that are noted in an attempt's output.
const maxNotes = 5

// report tells the agent what the attempt waits for; nil: nothing. An obstacle to the start is also noted in the output.
func (a *attempt) report(wait *problem, independent bool) {
	progress := task.Progress{Independent: independent}
	if wait != nil {
		a.wait = wait
		progress.Wait = wait.line(a.out.Masks)
	}
	if progress == a.progress {
		return
	}
	a.progress = progress
	a.keeper.Report(progress)
	if wait != nil && wait.obstacle && !a.noted[wait.what] && len(a.noted) < maxNotes {
		a.noted[wait.what] = true
		a.out.Note("waiting: " + progress.Wait)
	}
}

// removeTimeout bounds the removal, which delays the report of the attempt's end. The agent sweeps up what is left.
const removeTimeout = 30 * time.Second

// remove implements [task.Plan.CleanUp].
func (a *attempt) remove() error {
	if !a.mayExist {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	var delay backoff
	for {
		failure := a.site.explain("remove the pod "+a.name, a.site.Remove(ctx, a.name))
		if failure == nil {
			return nil
		}
		if failure.final || !delay.sleep(ctx) {
			return failure
		}
	}
}
