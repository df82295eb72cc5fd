package pod

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// containerLog copies the log of one container, over any number of requests.
type containerLog struct {
	*podLogs
	container string
	side      *task.Side // nil for the job's container, whose log is stdout
	restarts  bool       // it is a sidecar, and has another log after each restart

	cursor cursor
	first  time.Time // of its first line; zero: none was read
	size   int       // the bytes that were read
	cut    bool      // lines may be missing; valid after done

	ended  context.Context // ends when no further request should follow the log
	end    context.CancelFunc
	drains atomic.Bool // the container has exited, so a request that follows its log ends by itself
	done   chan struct{}
}

const (
	// quietFor is how long a request may be silent before it is replaced: after a rotation, some never continue.
	quietFor = time.Minute
	// drainFor replaces quietFor after the container's exit.
	drainFor = 5 * time.Second

	// How long the end of a log is awaited, if the node or the API is away. The result waits too.
	nodeLogPatience = 15 * time.Second
	apiLogPatience  = 10 * time.Minute

	// minRotated is the size below which a log is taken to have one file. A kubelet rotates at 10 MiB by default.
	minRotated = 512 << 10
)

// run copies the log until its end. It begins when after is closed, unless that is nil.
func (l *containerLog) run(after <-chan struct{}) {
	defer close(l.done)
	if after != nil {
		<-after
	}
	reachedEnd := l.follow()
	l.complete(reachedEnd)
	if l.size >= minRotated && !l.cut && !l.restarts && !l.beginsAsBefore() {
		l.gap()
	}
	if l.side != nil {
		l.side.Flush()
	}
}

// follow copies while the container runs. It reports whether the node has ended the last request that it served, as it
// does when a container has exited.
func (l *containerLog) follow() (reachedEnd bool) {
	var delay backoff
	for l.ended.Err() == nil {
		before := l.cursor
		err := l.copy(true) // complete reports an error that lasts
		if !isGone(err) {
			reachedEnd = err == nil
		}
		if l.cursor != before || errors.Is(err, context.Canceled) {
			delay = 0
		}
		delay.sleep(l.ended)
	}
	return reachedEnd
}

// complete copies the rest of the log.
func (l *containerLog) complete(reachedEnd bool) {
	var delay backoff
	for began := time.Now(); ; delay.sleep(l.ctx) {
		err := l.copy(false)
		if err == nil || (reachedEnd && isGone(err)) { // a node soon removes the logs of a deleted pod
			return
		}
		if time.Since(began) >= patienceAfter(err) || l.ctx.Err() != nil {
			l.lose("the output may be incomplete: cannot read " + l.describe() + ": " + task.OneLine(err.Error()))
			return
		}
	}
}

// isGone reports whether an error says that Kubernetes no longer has a log.
func isGone(err error) bool {
	code := kube.CodeOf(err)
	return errors.Is(err, errNoLog) || code == http.StatusNotFound || code == http.StatusBadRequest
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

// beginsAsBefore reports whether the log certainly still has its first line. If not, it was rotated, and a kubelet may have
// skipped the end of a file, or a whole one, in the middle of a request.
func (l *containerLog) beginsAsBefore() bool {
	ctx, cancel := context.WithTimeout(l.ctx, nodeLogPatience)
	defer cancel()
	stream, err := l.open(ctx, url.Values{"limitBytes": {"64"}})
	if err != nil {
		return false
	}
	defer stream.Close()
	head, _ := io.ReadAll(stream) // a part of it does not parse
	first, _, err := cutStamp(head)
	return err == nil && first.Equal(l.first)
}

func (l *containerLog) open(ctx context.Context, query url.Values) (io.ReadCloser, error) {
	query.Set("container", l.container)
	query.Set("timestamps", "true")
	return l.namespace.Client.Open(ctx, kube.Request{Path: l.namespace.path("pods", l.pod, "log"), Query: query, Accept: "*/*"})
}

// copy copies what one request returns beyond the cursor.
func (l *containerLog) copy(follow bool) error {
	query := url.Values{"follow": {strconv.FormatBool(follow)}}
	if since := l.cursor.since(); !since.IsZero() {
		query.Set("sinceTime", since.Format(time.RFC3339))
	}
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	reader := &livelyReader{quiet: time.AfterFunc(quietFor, cancel)}
	defer reader.quiet.Stop()
	reader.patience.Store(int64(quietFor))
	if follow {
		defer context.AfterFunc(l.ended, func() {
			if !l.drains.Load() {
				cancel()
			}
			reader.patience.Store(int64(drainFor))
			reader.quiet.Reset(drainFor)
		})()
	}
	stream, err := l.open(ctx, query)
	if err != nil {
		return err
	}
	defer stream.Close()
	reader.Reader = stream
	return l.cursor.copy(l, reader)
}

// livelyReader restarts a timer with each read.
type livelyReader struct {
	io.Reader
	quiet    *time.Timer
	patience atomic.Int64 // a duration
}

func (r *livelyReader) Read(p []byte) (int, error) {
	r.quiet.Reset(time.Duration(r.patience.Load()))
	return r.Reader.Read(p)
}

func (l *containerLog) describe() string {
	if l.side == nil {
		return "the pod's log"
	}
	return "the log of the container " + l.container
}

func (l *containerLog) lose(note string) {
	l.cut = true
	l.out.Note(note)
}

// begin checks that the log begins where it did for an earlier supervisor. Then the output skips what it has.
func (l *containerLog) begin(first time.Time) {
	l.first = first
	if l.side != nil || l.keeper == nil {
		return
	}
	switch saved := l.keeper.Saved().LogStart; {
	case saved.IsZero():
		_ = l.keeper.Save(task.Checkpoint{MayRun: true, LogStart: first}) // at worst, a rotation goes unnoticed
	case !saved.Equal(first):
		l.out.CancelRewind()
		l.lose("Kubernetes has rotated the log, and this member has restarted: lines may be missing or repeated here")
	}
}

func (l *containerLog) gap() {
	if !l.restarts {
		l.lose("Kubernetes has rotated " + l.describe() + ": lines before this one may be missing")
	}
}

func (l *containerLog) write(text []byte) {
	l.size += len(text)
	if l.side != nil {
		l.side.Write(text)
	} else {
		l.out.Write(spool.Stdout, text)
	}
}
