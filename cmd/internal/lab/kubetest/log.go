//go:build unix

package kubetest

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	maxEntry    = 16 * 1024 // containerd splits longer lines
	stampLayout = "2006-01-02T15:04:05.000000000Z07:00"
)

type logEntry struct {
	at   time.Time
	text string // a line with its end, or a part of one
}

// logContent is a log at one moment.
type logContent struct {
	entries         []logEntry
	first           int // the entries before it were rotated away
	closed, removed bool
	outdated        chan struct{} // closed by the next change
}

type containerLog struct {
	mu      sync.Mutex
	content logContent
}

func newLog() *containerLog { return &containerLog{content: logContent{outdated: make(chan struct{})}} }

func (l *containerLog) read() logContent {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.content
}

func (l *containerLog) change(change func(*logContent)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.content)
	close(l.content.outdated)
	l.content.outdated = make(chan struct{})
}

func (l *containerLog) close() { l.change(func(c *logContent) { c.closed = true }) }

func (l *containerLog) copyFrom(output io.Reader) {
	for lines := bufio.NewReaderSize(output, maxEntry); ; {
		line, err := lines.ReadSlice('\n')
		if len(line) > 0 {
			l.change(func(c *logContent) { c.entries = append(c.entries, logEntry{time.Now().UTC(), string(line)}) })
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return
		}
	}
}

// asMessage returns as much of the end as the kubelet takes for a termination message.
func (l *containerLog) asMessage() (text string) {
	const lines, size = 80, 2048
	content := l.read()
	for _, entry := range content.entries[max(content.first, len(content.entries)-lines):] {
		text += entry.text
	}
	return text[max(0, len(text)-size):]
}

// serveLog is the kubelet's route for logs, which the API server calls.
func (n *node) serveLog(w http.ResponseWriter, r *http.Request) {
	if !n.awaitThaw(r.Context(), r.PathValue("namespace")) {
		return
	}
	pod := r.PathValue("pod")
	for _, c := range n.containers(r.PathValue("namespace"), pod) {
		if c.spec.Name != r.PathValue("container") {
			continue
		}
		why := whyNoLog(c.state())
		switch {
		case why != "":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, "container %q in pod %q is %s", c.spec.Name, pod, why)
		case c.log.read().removed:
			fmt.Fprintf(w, "unable to retrieve container logs for %s", c.id) // the kubelet has already sent 200
		default:
			n.streamLog(w, r, c.log)
		}
		return
	}
	http.Error(w, fmt.Sprintf("pod %q does not exist", pod), http.StatusNotFound)
}

func whyNoLog(state State) string {
	pulls := map[string]string{
		"ErrImagePull": "image can't be pulled", "ImagePullBackOff": "trying and failing to pull image",
	}
	switch {
	case state.Waiting != nil:
		return "waiting to start: " + cmp.Or(pulls[state.Waiting.Reason], state.Waiting.Reason)
	case state.Terminated != nil && state.Terminated.ContainerID == "":
		return "terminated"
	}
	return ""
}

func (n *node) streamLog(w http.ResponseWriter, r *http.Request, log *containerLog) {
	query := r.URL.Query() // validated by the API server
	limit := func(name string) int {
		if value, err := strconv.Atoi(query.Get(name)); err == nil {
			return value
		}
		return math.MaxInt
	}
	since, _ := time.Parse(time.RFC3339, query.Get("sinceTime"))
	left := limit("limitBytes")
	content := log.read()
	next := max(content.first, len(content.entries)-limit("tailLines"))
	beginsLine := true
	w.Header().Set("Content-Type", "text/plain")
	for ; n.awaitThaw(r.Context(), r.PathValue("namespace")); content = log.read() {
		for _, entry := range content.entries[next:] {
			text := entry.text
			if beginsLine && query.Get("timestamps") == "true" {
				text = entry.at.Format(stampLayout) + " " + text
			}
			beginsLine = strings.HasSuffix(text, "\n")
			if !entry.at.Before(since) {
				written, _ := io.WriteString(w, text[:min(len(text), left)]) // an error ends the context
				left -= written
			}
		}
		next = len(content.entries)
		if content.closed || left == 0 || query.Get("follow") != "true" {
			return
		}
		w.(http.Flusher).Flush()
		select {
		case <-content.outdated:
		case <-r.Context().Done():
		}
	}
}
