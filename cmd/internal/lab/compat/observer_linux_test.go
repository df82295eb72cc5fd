package compat

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// workScript is the command of the jobs in stories. It records its start and its end in the file processes. A kill
// leaves no record, because SIGKILL cannot be trapped.
const workScript = `cd "${0%/*}"
gate=$1
shift
echo $$ started "$ORRERY_JOB" "$@" >>processes
until [ "$gate" = now ] || [ -e "$gate" ]; do sleep 0.5; done
echo $$ finished >>processes
`

// observer counts what the jobs of a side do, without asking Orrery.
type observer struct {
	dir string

	mu    sync.Mutex
	calls map[webhookCall]bool
}

// webhookCall is the same for all messages about one event. On a busy machine, every release repeats some.
type webhookCall struct{ idempotencyKey, text string }

// observe gives a side the variables $work and $webhooks, and returns their observer.
func observe(t *testing.T, s *side) *observer {
	o := &observer{dir: s.dir, calls: map[webhookCall]bool{}}
	if err := os.WriteFile(o.script(), []byte(workScript), 0o644); err != nil {
		t.Fatal(err)
	}
	receiver := httptest.NewServer(o)
	t.Cleanup(receiver.Close)
	s.variables["work"] = "sh " + o.script()
	s.variables["webhooks"] = fmt.Sprintf(
		`{before: {url: %q, payload: "{{.JobName}} announced"}, `+
			`after: {url: %[1]q, payload: "{{.JobName}} reported as {{.Outcome}}"}}`,
		receiver.URL,
	)
	return o
}

func (o *observer) script() string { return filepath.Join(o.dir, "work.sh") }

func (o *observer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.calls[webhookCall{r.Header.Get("Idempotency-Key"), string(text)}] = true
}

// count returns what has happened so far.
func (o *observer) count() counts {
	c := counts{}
	for _, note := range o.lines("notes") {
		c[note]++
	}
	for _, line := range o.lines("processes") {
		if pid, label, ok := strings.Cut(line, " started "); ok {
			c[label+" started"]++
			c[label+" "+o.fate(pid)]++
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for call := range o.calls {
		c[call.text]++
	}
	return c
}

// fate looks for the process before it reads the record of its end, so that a process that finishes meanwhile does
// not count as killed.
func (o *observer) fate(pid string) string {
	command, _ := os.ReadFile("/proc/" + pid + "/cmdline") // an ended process has none
	switch {
	case slices.Contains(o.lines("processes"), pid+" finished"):
		return "finished"
	case strings.Contains(string(command), o.script()):
		return "running"
	default:
		return "killed"
	}
}

// lines returns the complete lines of a file in the side's folder.
func (o *observer) lines(name string) []string {
	text, _ := os.ReadFile(filepath.Join(o.dir, name)) // the first line creates the file
	lines := strings.Split(string(text), "\n")
	return lines[:len(lines)-1]
}

// counts says how often each event, such as "backup killed", has happened.
type counts map[string]int

func (c counts) String() string {
	var text strings.Builder
	for _, event := range slices.Sorted(maps.Keys(c)) {
		fmt.Fprintf(&text, "%s: %d\n", event, c[event])
	}
	return text.String()
}

// compareCounts returns a line for each count that differs. Unlike a new field in an answer, a new event is
// a difference.
func compareCounts(old, now counts) (differences []string) {
	all := maps.Clone(old)
	maps.Copy(all, now)
	for _, event := range slices.Sorted(maps.Keys(all)) {
		if old[event] != now[event] {
			differences = append(differences, fmt.Sprintf("%s: %d → %d", event, old[event], now[event]))
		}
	}
	return differences
}

func TestCountsDifferInBothDirections(t *testing.T) {
	old := counts{"a announced": 1, "a started": 1, "a finished": 1}
	now := counts{"a announced": 1, "a started": 2, "a killed": 2}
	want := []string{"a finished: 1 → 0", "a killed: 0 → 2", "a started: 1 → 2"}
	if got := compareCounts(old, now); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
