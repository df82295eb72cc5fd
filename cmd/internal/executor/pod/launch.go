package pod

import (
	"context"
	"fmt"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// launcher takes an attempt up to the opening of its gate. Each of its steps may be repeated.
type launcher struct {
	*attempt
	manifest   manifest
	pod        *Pod // once it was created
	secretSent bool // its create may have taken effect
}

// launch creates and starts the pod, and returns how it ended.
func (a *attempt) launch(j job) task.Exit {
	m, err := j.manifest(a.owner, a.out)
	if err != nil {
		return notStarted(err.Error())
	}
	l := &launcher{attempt: a, manifest: m}
	ctx, cancel := context.WithTimeout(a.termed, a.startTimeout)
	defer cancel()
	a.givenUp = l.prepare(ctx)
	if a.givenUp != nil {
		return a.gaveUp()
	}
	// After any other failure the gate may be open, and the pod may run.
	if failure := l.persist(ctx, "open the pod's gate", l.open); failure != nil && failure.final {
		a.givenUp = failure
	}
	return a.follow()
}

// prepare does all that precedes the opening.
func (l *launcher) prepare(ctx context.Context) *problem {
	for _, step := range []struct {
		name string
		try  func(context.Context) error
	}{
		{"check this member's rights", l.site.checkRights},
		{"stop the pods of earlier attempts", l.stopEarlier}, // before the create, which may need their quota
		{"create the pod", l.createPod},
		{"create the pod's Secret", l.createSecret},
		{"watch the pod", l.checkWatched},
	} {
		if failure := l.persist(ctx, step.name, refusing(step.try)); failure != nil {
			return failure
		}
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
		l.report(latest, false)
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

// stopEarlier succeeds when no earlier attempt of the slot runs. A lost member cannot stop its pods.
func (l *launcher) stopEarlier(ctx context.Context) error {
	if l.owner.Attempt.N <= 1 {
		return nil
	}
	pods, err := l.site.List(ctx, slotKey+"="+l.owner.slot())
	if err != nil {
		return err
	}
	for _, p := range pods {
		owner, _ := p.Owner()
		switch {
		case owner.Fence > l.owner.Fence:
			return &problem{what: "a later attempt has a pod", cause: p.Metadata.Name, final: true}
		case p.Ended():
			continue
		case p.overdue():
			return l.site.waitOf(p)
		}
		if err := l.site.Stop(ctx, p); err != nil {
			return err
		}
		return &problem{what: fmt.Sprintf("the pod %s of attempt %d is being stopped", p.Metadata.Name, owner.Attempt.N)}
	}
	return nil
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
