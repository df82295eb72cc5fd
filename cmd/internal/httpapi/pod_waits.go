package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
)

// podWaitsPath is followed by the number of an execution, or 0. It is served only to members, which check the rights of
// their callers: it is not an operation of the API.
const podWaitsPath = "/pod-waits/"

// podWaitsOf returns the report of a member. One that is no [podwait.Source] has no pods.
func podWaitsOf(b WorkerBackend, execution uint64) []*podwait.Entry {
	source, _ := b.(podwait.Source)
	return podwait.Entries(source, execution)
}

func servePodWaits(b WorkerBackend, w http.ResponseWriter, r *http.Request) {
	execution, err := strconv.ParseUint(strings.TrimPrefix(r.URL.Path, podWaitsPath), 10, 64)
	if err != nil {
		http.Error(w, "expected the number of an execution, or 0", http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(podWaitsOf(b, execution)) // fails only if the other member disconnected
}

func (a *workerAPI) servePodWaits(c *call) error {
	servePodWaits(a.backend, c.w, c.r)
	return nil
}

// PodWaits implements [podwait.Peers].
func (p peers) PodWaits(ctx context.Context, member string, execution uint64) (report podwait.Report, err error) {
	if member == p.backend.Self().Name {
		copy(report[:], podWaitsOf(p.backend, execution))
		return report, nil
	}
	response, err := p.get(ctx, member, podWaitsPath+strconv.FormatUint(execution, 10), nil)
	if err != nil {
		return report, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return report, fmt.Errorf("it answered %s", response.Status)
	}
	err = json.NewDecoder(io.LimitReader(response.Body, podwait.MaxBytes)).Decode(&report)
	return report, err
}
