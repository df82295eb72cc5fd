package sweep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
)

// Selection chooses among Orrery's pods. All fields that are set must match, so the zero value chooses all.
type Selection struct {
	Cluster      string // the whole id
	Member       string
	StatefulSets []string // as NAMESPACE/NAME: the member is a pod of one of them
}

func (s Selection) matches(o pod.Owner) bool {
	hasMember := func(set string) bool {
		ordinal, named := strings.CutPrefix(o.Home+"/"+o.Member, set+"-")
		_, err := strconv.ParseUint(ordinal, 10, 32)
		return named && err == nil
	}
	return (s.Cluster == "" || s.Cluster == o.Cluster) &&
		(s.Member == "" || s.Member == o.Member) &&
		(len(s.StatefulSets) == 0 || slices.ContainsFunc(s.StatefulSets, hasMember))
}

// List returns the chosen pods of a namespace.
func (s Selection) List(ctx context.Context, n pod.Namespace) ([]*pod.Pod, error) {
	pods, err := n.List(ctx, pod.OfAnyCluster)
	if err != nil {
		return nil, fmt.Errorf("list the pods in the namespace %s: %w", n.Name, err)
	}
	return slices.DeleteFunc(pods, func(p *pod.Pod) bool {
		owner, marked := p.Owner()
		return !marked || !s.matches(owner)
	}), nil
}

const (
	purgeEvery = time.Second

	// purgeFor is how long new pods may appear: longer than the chart's members take to stop.
	purgeFor = 4 * time.Minute
)

// Purge removes pods with their finalizers, even those that run or whose result is not recorded.
type Purge struct {
	Pods      pod.Namespace
	Selection Selection
	Settle    time.Duration  // it continues until it has found no pod for this long; 0: it lists once
	Removed   func(*pod.Pod) // is called with each, as it was before
}

// Run does not wait until the nodes have stopped the pods. It may be repeated after an error.
func (p Purge) Run(ctx context.Context) error {
	began := time.Now()
	lastFound := began
	for {
		found, err := p.removeAll(ctx)
		if found {
			lastFound = time.Now()
		}
		if err != nil || time.Since(lastFound) >= p.Settle {
			return err
		}
		if lastFound.Sub(began) > purgeFor {
			return fmt.Errorf("new pods still appear in the namespace %s after %v: stop their members first",
				p.Pods.Name, purgeFor)
		}
		select {
		case <-time.After(purgeEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (p Purge) removeAll(ctx context.Context) (found bool, err error) {
	pods, err := p.Selection.List(ctx, p.Pods)
	pods = slices.DeleteFunc(pods, isReleased)
	for _, one := range pods {
		if failure := p.Pods.Remove(ctx, one.Metadata.Name); failure != nil {
			err = cmp.Or(err, fmt.Errorf("delete the pod %s: %w", one.Metadata.Name, failure))
			continue
		}
		p.Removed(one)
	}
	return len(pods) > 0, err
}
