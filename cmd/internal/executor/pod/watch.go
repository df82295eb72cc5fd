package pod

import (
	"context"
	"encoding/json"
	"net/url"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// watcher follows all pods of a member with one watch, while any of them has a subscriber.
type watcher struct {
	namespace Namespace
	selector  string

	mu          sync.Mutex
	subscribers map[string]*subscription // by the name of the pod
	pods        map[string]*Pod          // nil: not listed yet
	err         error                    // why they may be stale
	stop        context.CancelFunc
}

// view is what a watcher knows about one pod.
type view struct {
	pod         *Pod // the first version in which it had ended, or else the latest; nil: it was never seen
	gone        bool // it was seen, and no longer exists
	interrupted bool // its deletion was seen before an exit
	ran         bool // some version showed that a container may have run

	listed bool  // the pods were listed, so one that was never seen did not exist then
	err    error // why all this may be stale
}

type subscription struct {
	view
	changed chan struct{}
}

func newWatcher(n Namespace, selector string) *watcher {
	return &watcher{namespace: n, selector: selector, subscribers: map[string]*subscription{}}
}

// subscribe begins to follow a pod. The channel signals changes of its view.
func (w *watcher) subscribe(name string) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.subscribers) == 0 {
		ctx, stop := context.WithCancel(context.Background())
		w.stop = stop
		go w.run(ctx)
	}
	s := &subscription{changed: make(chan struct{}, 1)}
	s.observe(w.pods[name])
	w.subscribers[name] = s
	return s.changed
}

func (w *watcher) unsubscribe(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.subscribers, name)
	if len(w.subscribers) == 0 {
		w.stop()
		w.pods = nil
		w.err = nil
	}
}

// view returns what is known about a pod that has a subscriber.
func (w *watcher) view(name string) view {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.subscribers[name].view
	v.listed = w.pods != nil
	v.err = w.err
	return v
}

// observe records the next version of the pod; nil: it does not exist. s may be nil.
func (s *subscription) observe(p *Pod) {
	switch {
	case s == nil:
		return
	case p == nil, s.pod != nil && s.pod.Metadata.UID != p.Metadata.UID:
		s.gone = s.pod != nil
	case s.pod == nil || !s.pod.Ended():
		s.pod = p
		s.interrupted = s.interrupted || (p.Deleted() && p.decisive().exit() == nil)
		s.ran = s.ran || p.showsRun()
	}
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// run lists the pods, watches from the version of that list, and starts over.
func (w *watcher) run(ctx context.Context) {
	var delay backoff
	for ctx.Err() == nil {
		began := time.Now()
		version, err := w.list(ctx)
		if err == nil {
			err = w.watch(ctx, version)
		}
		w.update(ctx, func() { w.err = err })
		if time.Since(began) > maxBackoff {
			delay = 0
		}
		delay.sleep(ctx)
	}
}

// update applies a change, unless it comes from a run that was stopped.
func (w *watcher) update(ctx context.Context, change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx.Err() == nil {
		change()
	}
}

func (w *watcher) list(ctx context.Context) (version string, err error) {
	pods, version, err := w.namespace.list(ctx, w.selector)
	if err != nil {
		return "", err
	}
	w.update(ctx, func() {
		w.err = nil
		w.pods = map[string]*Pod{}
		for _, p := range pods {
			w.pods[p.Metadata.Name] = p
		}
		for name, s := range w.subscribers {
			s.observe(w.pods[name])
		}
	})
	return version, nil
}

// watchFor bounds a watch, and with it how long one that has silently stalled can hide an end.
const watchFor = 5 * time.Minute

// watch applies changes until the stream ends. That is routine, and no error: the next list shows if the API is away.
func (w *watcher) watch(ctx context.Context, version string) error {
	ctx, cancel := context.WithTimeout(ctx, watchFor)
	defer cancel()
	stream, err := w.namespace.Client.Open(ctx, kube.Request{
		Method: "GET",
		Path:   w.namespace.path("pods"),
		Query:  url.Values{"watch": {"true"}, "labelSelector": {w.selector}, "resourceVersion": {version}},
	})
	if err != nil {
		return err
	}
	defer stream.Close()
	for events := json.NewDecoder(stream); ; {
		var event struct {
			Type   string
			Object Pod
		}
		if events.Decode(&event) != nil || event.Type == "ERROR" {
			return nil
		}
		w.update(ctx, func() { w.apply(&event.Object, event.Type == "DELETED") })
	}
}

func (w *watcher) apply(p *Pod, gone bool) {
	name := p.Metadata.Name
	w.pods[name] = p
	w.subscribers[name].observe(p)
	if gone {
		delete(w.pods, name)
		w.subscribers[name].observe(nil)
	}
}
