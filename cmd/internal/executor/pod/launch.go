package pod

import (
	"context"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// launcher takes an attempt up to the opening of its gate. Each of its steps may be repeated.
type launcher struct {
	*attempt
	manifest   manifest
	pod        *Pod // once it was created
	succeeded  *Pod // of an earlier attempt; nil: the work is still to be done
	secretSent bool // its create may have taken effect
}

// launch creates and starts the pod, and returns how it ended.
func (a *attempt) launch(j parsedJob) task.Exit {
	m, err := j.manifest(a.owner, a.out, a.run)
	if err != nil {
		return notStarted(err.Error())
	}
	l := &launcher{attempt: a, manifest: m}
	ctx, cancel := context.WithTimeout(a.Termed, a.startTimeout)
	defer cancel()
	a.givenUp = l.makeRoom(ctx) // before the create, which may need the quota of those pods
	if a.givenUp == nil && l.succeeded != nil {
		return a.adopt(l.succeeded)
	}
	if a.givenUp == nil {
		a.givenUp = l.prepare(ctx)
	}
	if a.givenUp != nil {
		e := a.gaveUp()
		e.Unstarted = true
		return e
	}
	// After any other failure the gate may be open, and the pod may run.
	if failure := l.persist(ctx, "open the pod's gate", l.open); failure != nil && failure.final {
		a.givenUp = failure
	}
	return a.follow()
}

// step is a part of a start.
type step struct {
	name string
	try  func(context.Context) error
}

// takeSteps repeats each step until it succeeds. It returns the problem of the first that does not.
func (l *launcher) takeSteps(ctx context.Context, steps ...step) *problem {
	for _, s := range steps {
		if failure := l.persist(ctx, s.name, refusing(s.try)); failure != nil {
			return failure
		}
	}
	return nil
}

// makeRoom ends the pods that must not run beside this one.
func (l *launcher) makeRoom(ctx context.Context) *problem {
	return l.takeSteps(ctx,
		step{"check this member's rights", l.site.checkRights},
		step{"stop the pods of earlier attempts", l.stopEarlier},
		step{"stop the pods of lost attempts", l.stopLost})
}

// prepare creates the pod behind its gate, and records that the gate may open.
func (l *launcher) prepare(ctx context.Context) *problem {
	failure := l.takeSteps(ctx,
		step{"create the pod", l.createPod},
		step{"create the pod's Secret", l.createSecret},
		step{"watch the pod", l.checkWatched})
	if failure != nil {
		return failure
	}
	if err := l.keeper.Save(task.Checkpoint{MayRun: true}); err != nil {
		return &problem{
			what:    "cannot record the start",
			cause:   err.Error(),
			cure:    "check this member's disk",
			refusal: task.MachineCause(err),
		}
	}
	return nil
}

// refusing returns a step that is not repeated after a fault of this machine, since another member can start the pod.
// That is only safe before the gate may be open.
func refusing(try func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := try(ctx)
		if cause := task.MachineCause(err); cause != "" {
			return &problem{what: cause, refusal: cause, final: true}
		}
		return err
	}
}

// persist repeats a step until it succeeds, fails for good, or ctx ends.
func (l *launcher) persist(ctx context.Context, step string, try func(context.Context) error) *problem {
	var delay backoff
	var latest *problem
	for {
		failure := l.site.explain(step, l.inTurn(ctx, try))
		if failure == nil || failure.final {
			return failure
		}
		if latest == nil || ctx.Err() == nil { // an interrupted request says nothing
			latest = failure
		}
		l.report(latest, l.keeper.Saved().MayRun)
		if !delay.sleep(ctx) {
			return latest.after(l.startTimeout)
		}
	}
}

func (l *launcher) inTurn(ctx context.Context, try func(context.Context) error) error {
	select {
	case l.site.turns <- struct{}{}:
		defer func() { <-l.site.turns }()
		return try(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// createPod first looks for the pod of an unanswered create: if that has filled the quota, another create would be
// refused for it.
func (l *launcher) createPod(ctx context.Context) (err error) {
	if l.mayExist {
		l.pod, err = l.site.get(ctx, l.name)
		if kube.CodeOf(err) != http.StatusNotFound {
			return err
		}
	}
	if owner := l.site.asOwner(ctx); owner != nil {
		child(l.manifest.pod, "metadata")["ownerReferences"] = []object{owner}
	}
	l.pod = new(Pod)
	err = l.site.create(ctx, "pods", l.manifest.pod, l.pod)
	// A fault of this machine would also fail the removal, and so delay the refusal. The agent sweeps up a gated pod.
	l.mayExist = l.mayExist || (mayHaveCreated(err) && task.MachineCause(err) == "")
	return err
}

func (l *launcher) createSecret(ctx context.Context) error {
	if len(l.manifest.secret) == 0 {
		return nil
	}
	err := l.site.create(ctx, "secrets", l.manifest.secretOf(l.pod), nil)
	// Secrets cannot be read. If the quota was filled by another one, the pod waits for its own, and says so.
	if alreadyExists(err) || (l.secretSent && exceedsQuota(err)) {
		return nil
	}
	l.secretSent = l.secretSent || mayHaveCreated(err)
	return err
}

// checkWatched succeeds when the watcher has seen the pod. From then on, a list without it means that it is gone.
func (l *launcher) checkWatched(context.Context) error {
	v := l.site.watcher.view(l.name)
	switch {
	case v.pod != nil:
		return nil
	case v.err != nil:
		return v.err
	}
	return l.site.starting("")
}

func (l *launcher) open(ctx context.Context) error {
	if !l.site.watcher.view(l.name).pod.Gated() { // only the answer was lost
		return nil
	}
	return l.site.open(ctx, l.pod)
}
