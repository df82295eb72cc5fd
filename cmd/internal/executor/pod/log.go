package pod

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// podLog copies the log of a container to the attempt's output, over any number of requests.
type podLog struct {
	namespace Namespace
	pod       string
	out       *task.Output
	keeper    task.Keeper

	withheld bool // its secrets are unknown, so nothing is copied
	cut      bool // lines may be missing; valid after close
	cursor   cursor

	stop    context.CancelFunc // ends the following after its request; nil: it has not begun
	abort   context.CancelFunc // also ends that request
	stopped chan struct{}
}

const (
	// quietFor is how long a request may be silent before it is replaced: after a rotation, some never continue.
	quietFor = time.Minute
	// drainFor is how long the request that follows a log may go on after the container's end.
	drainFor = 5 * time.Second
	// How long the end of a log is awaited, if the node or the API is away. The result waits too.
	nodeLogPatience = 15 * time.Second
	apiLogPatience  = 10 * time.Minute
)

func (l *podLog) withhold(why error) {
	l.withheld = true
	l.lose("no further output, since its secrets cannot be masked: " + why.Error())
}

func (l *podLog) lose(note string) {
	l.cut = true
	l.out.Note(note)
}

// follow begins to copy in the background, unless it has begun.
func (l *podLog) follow(container string) {
	if l.stop != nil || l.withheld {
		return
	}
	request, abort := context.WithCancel(context.Background())
	following, stop := context.WithCancel(request)
	l.abort = abort
	l.stop = stop
	l.stopped = make(chan struct{})
	go func() {
		defer close(l.stopped)
		var delay backoff
		for following.Err() == nil {
			before := l.cursor
			err := l.copy(request, container, true) // complete reports an error that lasts
			if l.cursor != before || errors.Is(err, context.Canceled) {
				delay = 0
			}
			delay.sleep(following)
		}
	}()
}

// close ends the following. It may be called again.
func (l *podLog) close() {
	if l.stop == nil {
		return
	}
	l.stop()
	select {
	case <-l.stopped:
	case <-time.After(drainFor):
	}
	l.abort()
	<-l.stopped
}

// complete copies the rest of the log of a container that has ended.
func (l *podLog) complete(container string) {
	l.close()
	var delay backoff
	for began := time.Now(); !l.withheld; delay.sleep(context.Background()) {
		err := l.copy(context.Background(), container, false)
		if err == nil {
			return
		}
		if time.Since(began) >= patienceAfter(err) {
			l.lose("the output may be incomplete: cannot read the pod's log: " + task.OneLine(err.Error()))
			return
		}
	}
}

func patienceAfter(err error) time.Duration {
	switch code := kube.CodeOf(err); {
	case errors.Is(err, errNoLog):
		return 0
	case code == 0, code == http.StatusTooManyRequests, code == http.StatusUnauthorized:
		return apiLogPatience
	case code >= http.StatusInternalServerError:
		return nodeLogPatience
	}
	return 0
}

// copy copies what one request returns beyond the cursor.
func (l *podLog) copy(ctx context.Context, container string, follow bool) error {
	query := url.Values{"container": {container}, "timestamps": {"true"}, "follow": {strconv.FormatBool(follow)}}
	if since := l.cursor.since(); !since.IsZero() {
		query.Set("sinceTime", since.Format(time.RFC3339))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := kube.Request{Method: "GET", Path: l.namespace.path("pods", l.pod, "log"), Query: query, Accept: "*/*"}
	stream, err := l.namespace.Client.Open(ctx, request)
	if err != nil {
		return err
	}
	defer stream.Close()
	quiet := time.AfterFunc(quietFor, cancel)
	defer quiet.Stop()
	return l.cursor.copy(l, livelyReader{stream, quiet})
}

// livelyReader restarts a timer with each read.
type livelyReader struct {
	io.Reader
	quiet *time.Timer
}

func (r livelyReader) Read(p []byte) (int, error) {
	r.quiet.Reset(quietFor)
	return r.Reader.Read(p)
}

// begin checks that the log begins where it did for an earlier supervisor. Then the output skips what it has.
func (l *podLog) begin(first time.Time) {
	switch saved := l.keeper.Saved().LogStart; {
	case saved.IsZero():
		_ = l.keeper.Save(task.Checkpoint{MayRun: true, LogStart: first}) // at worst, a rotation goes unnoticed
	case !saved.Equal(first):
		l.out.CancelRewind()
		l.lose("Kubernetes has rotated the log, and this member has restarted: lines may be missing or repeated here")
	}
}

func (l *podLog) gap() { l.lose("Kubernetes has rotated the log: lines may be missing here") }

func (l *podLog) write(text []byte) { l.out.Write(spool.Stdout, text) }
