package pod

import (
	"context"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// warningsEvery is how often the warnings are listed while a pod waits, and how long a new pod may take before that begins.
const warningsEvery = 5 * time.Second

// warnings has Kubernetes' latest warning about each pod of a namespace. Some obstacles, such as a volume that cannot be
// mounted, are in no status. One list serves all pods that wait. The zero value is ready for concurrent use.
type warnings struct {
	mu       sync.Mutex
	byUID    map[string]warning
	listedAt time.Time
	listing  bool
}

// warning is an event of the type Warning.
type warning struct {
	InvolvedObject  struct{ UID string }
	Reason, Message string
	LastTimestamp   time.Time
}

// mereCodes are the warnings that follow one with the cause.
var mereCodes = []string{"Error: ErrImagePull", "Error: ImagePullBackOff"}

// about returns the latest warning about a pod, or "" if none is known yet. It does not wait. A Role may lack the right to
// list events: then there are none.
func (w *warnings) about(n Namespace, p *Pod) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.listing && time.Since(w.listedAt) >= warningsEvery {
		w.listing = true
		go w.list(n)
	}
	latest := w.byUID[p.Metadata.UID]
	return joinWords(latest.Reason, latest.Message)
}

func (w *warnings) list(n Namespace) {
	selector := url.Values{"fieldSelector": {"type=Warning,involvedObject.kind=Pod,reason!=FailedScheduling"}} // the status has that
	all, _, err := kube.List[warning](context.Background(), n.Client, n.path("events"), selector)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.listing = false
	w.listedAt = time.Now()
	if err != nil {
		return
	}
	w.byUID = map[string]warning{}
	for _, one := range all {
		uid := one.InvolvedObject.UID
		if !slices.Contains(mereCodes, one.Message) && !one.LastTimestamp.Before(w.byUID[uid].LastTimestamp) {
			w.byUID[uid] = one
		}
	}
}
