package pod

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// attempt is the [task.Task] of a pod. One goroutine leads it from launch or takeOver, through follow, to its exit.
type attempt struct {
	site         *site
	run          *orrerypb.RunAttempt
	owner        Owner
	name         string // of the pod
	startTimeout time.Duration
	inherited    bool // an earlier supervisor has started it

	keeper  task.Keeper
	out     *task.Output
	log     *podLog
	changed <-chan struct{} // signals a new view

	mayExist  bool      // a create was sent, and not refused
	idleSince time.Time // start_timeout counts from here
	givenUp   *problem  // why it will not start; nil: it may
	progress  task.Progress
	wait      *problem        // the latest; nil: there was none
	noted     map[string]bool // the causes of waits that are in the output

	termed, killed context.Context // end with Term and Kill
	term, kill     context.CancelFunc
	exited         atomic.Bool
}

func newAttempt(s *site, run *orrerypb.RunAttempt) *attempt {
	a := &attempt{
		site:         s,
		run:          task.WithoutTables(run),
		owner:        ownerOf(run, s.member, s.Client.Namespace()),
		startTimeout: cmp.Or(options.Read(run.GetExecutorConfig()).Duration("start_timeout"), forever),
		idleSince:    time.Now(),
		noted:        map[string]bool{},
	}
	a.name = a.owner.podName()
	a.killed, a.kill = context.WithCancel(context.Background())
	a.termed, a.term = context.WithCancel(a.killed)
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
			a.log = &podLog{namespace: a.site.Namespace, pod: a.name, out: out, keeper: a.keeper}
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

func (a *attempt) Term() bool {
	if a.exited.Load() {
		return false
	}
	a.term()
	return true
}

func (a *attempt) Kill() { a.kill() }

// takeOver returns how the pod of an earlier supervisor ended.
func (a *attempt) takeOver() task.Exit {
	if !a.keeper.Saved().MayRun {
		return a.neverOpened()
	}
	secrets, err := a.keeper.Secrets()
	a.out.SetSecrets(secrets)
	if err != nil {
		a.log.withhold(err)
	}
	return a.follow()
}

// checkInterval is how often a pod's time limits are checked, and a failed deletion is repeated.
const checkInterval = time.Second

// follow waits until a pod whose gate may be open has ended, and returns how.
func (a *attempt) follow() task.Exit {
	termed := a.termed.Done()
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
	a.exited.Store(p.main().exit() != nil)
	if p.main().started() {
		a.log.follow(p.main().Name)
	}
	wait := a.site.waitOf(p)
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

// stopIfDue deletes a pod that must end. Its node kills it after its own grace, which only a lease shortens.
func (a *attempt) stopIfDue(p *Pod) (err error) {
	switch {
	case a.killed.Err() != nil && a.owner.Leased && p.Metadata.DeletionGracePeriodSeconds > 1:
		_, err = a.site.delete(context.Background(), a.name, object{"gracePeriodSeconds": 1})
	case p.Deleted():
	case a.termed.Err() != nil, a.givenUp != nil:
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
	if err != nil || p.main().exit() != nil {
		return unlessGone(err)
	}
	unchanged := object{"resourceVersion": p.Metadata.ResourceVersion}
	_, err = a.site.delete(context.Background(), a.name, object{"preconditions": unchanged})
	return err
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
