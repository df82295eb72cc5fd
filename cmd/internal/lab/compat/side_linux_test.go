package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

var program = flag.String("program", "",
	"check this executable instead of today's build; a release must be named orrery-COMMIT")

const (
	// patience is longer than any step takes on a busy machine.
	patience = time.Minute

	adminToken = "the-token-of-the-admin-of-this-test"
)

// comparedHeaders are the headers of a response that programs read.
var comparedHeaders = []string{
	"Content-Type", "Etag", "Location", "X-Total-Count", "X-Orrery-Execution", "X-Orrery-Outcome",
}

// programs returns the release that the test is about, its executable, and today's.
func programs(t *testing.T) (r release, former, today string) {
	former = longtest.Former(t)
	r = releaseOf(former)
	if r.name == "next" {
		t.Fatalf("%s is none of the releases %v", former, releases)
	}
	if *program != "" {
		return r, former, *program
	}
	built, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r, former, built.Agent
}

// releaseOf returns the release whose commit is in the name of an executable, or else the next one.
func releaseOf(executable string) release {
	for _, r := range releases {
		if filepath.Base(executable) == "orrery-"+r.commit {
			return r
		}
	}
	return releases[rank("next")]
}

// side is a cluster of the server m1 and the worker m2, and a folder in which a command line runs against it.
type side struct {
	cluster   *live.Cluster
	dir       string
	variables map[string]string
	circumstances
}

// newSide returns a side whose members are not started yet. It prepares for the steps: if one cuts a link, the members
// talk through relays.
func newSide(t *testing.T, server, client string, steps []*step) *side {
	s := &side{dir: t.TempDir(), circumstances: circumstances{from: time.Now()}}
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, r.Method, r.RequestURI)
	}))
	t.Cleanup(receiver.Close)
	cuts := slices.ContainsFunc(steps, func(st *step) bool { return strings.HasPrefix(st.text, "cut ") })
	var err error
	s.cluster, err = live.New(live.Options{
		Programs: live.Programs{Agent: server}, Servers: 1, Agents: 1, Direct: !cuts, Token: adminToken,
		Settings: map[string]any{"log-level": "info", "slots": 8, "profile": "local"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for member, bug := range s.cluster.Bugs() {
			t.Errorf("%s of %s: %s", member, server, bug)
		}
		if err := s.cluster.Close(); err != nil {
			t.Error(err)
		}
	})
	s.use(t, client)
	m1, m2 := s.cluster.Member("m1"), s.cluster.Member("m2")
	s.variables = map[string]string{
		"ORRERY_ADDR": m1.URL(), "ORRERY_TOKEN": adminToken, "HOME": s.dir, "PATH": s.dir + ":" + os.Getenv("PATH"),
		"m2": m2.URL(), "data": m1.DataDir(), "receiver": receiver.URL,
	}
	s.names = []string{
		receiver.URL, "$receiver", s.dir, "$HOME", s.cluster.Dir, "<cluster>",
		m1.Address(), "<m1>", m2.Address(), "<m2>",
	}
	return s
}

// use makes an executable the command orrery.
func (s *side) use(t *testing.T, client string) {
	link := filepath.Join(s.dir, "orrery")
	_ = os.Remove(link) // at first there is none
	if err := os.Symlink(client, link); err != nil {
		t.Fatal(err)
	}
}

// restartServer starts m1 with an executable, and waits until the rules of that executable are in force.
func (s *side) restartServer(ctx context.Context, executable string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	m1 := s.cluster.Member("m1")
	if err := m1.Stop(ctx); err != nil {
		return err
	}
	m1.Upgrade(executable)
	if err := m1.Start(); err != nil {
		return err
	}
	ready := &step{text: "GET /health/ready", until: regexp.MustCompile(`"healthy"`)}
	if _, err := s.run(ctx, ready); err != nil {
		return err
	}
	raised := regexp.MustCompile(fmt.Sprintf(`state upgraded.* version=%d\b`, releaseOf(executable).state))
	return live.Poll(ctx, 50*time.Millisecond, func() error {
		log, err := os.ReadFile(m1.LogFile())
		if err == nil && !raised.Match(log) {
			return fmt.Errorf("no match for %s in the log", raised)
		}
		return err
	})
}

// outcome is a result, with what only the test looks at.
type outcome struct {
	result
	failed bool
	said   string // all output, also that for people
}

// run runs a step until its condition holds, and saves its variables. An error means that the script cannot continue.
func (s *side) run(ctx context.Context, st *step) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = live.Poll(ctx, 50*time.Millisecond, func() error {
		o, err = s.runOnce(ctx, st)
		switch {
		case o.fields["status"] == http.StatusServiceUnavailable: // it had no effect, and clients retry
			return errors.New(o.said)
		case st.until == nil && err != nil:
			return live.Final{Err: err}
		case st.until != nil && err == nil && !st.until.MatchString(o.said):
			return fmt.Errorf("no match for %s in %s", st.until, o.said)
		}
		return err
	})
	if err != nil {
		return o, fmt.Errorf("%s: %w", st.text, err)
	}
	for _, save := range st.saves {
		value := o.find(save[1])
		s.variables[save[0]] = value
		if len(value) >= 20 { // a token; ids and states must be equal
			s.names = append(s.names, value, "$"+save[0])
		}
	}
	return o, nil
}

func (s *side) runOnce(ctx context.Context, st *step) (outcome, error) {
	if member, ok := strings.CutPrefix(st.text, "start "); ok {
		return outcome{}, s.cluster.Member(member).Start()
	}
	if method, _, _ := st.call(); method != "" {
		return s.request(ctx, st)
	}
	return s.command(ctx, st)
}

var variable = regexp.MustCompile(`\$\w+`)

// expand replaces the side's variables, and leaves those of the jobs' commands.
func (s *side) expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string {
		if value, ok := s.variables[name[1:]]; ok {
			return value
		}
		return name
	})
}

func (s *side) request(ctx context.Context, st *step) (outcome, error) {
	method, target, body := st.call()
	body = s.expand(body)
	if file, ok := strings.CutPrefix(body, "@"); ok {
		// If a step has not written it, that step shows a difference.
		content, _ := os.ReadFile(filepath.Join(s.dir, file))
		body = string(content)
	}
	request, err := http.NewRequestWithContext(ctx, method, s.expand("$ORRERY_ADDR"+target), strings.NewReader(body))
	if err != nil {
		return outcome{}, err
	}
	request.Header.Set("Accept", "*/*")
	request.Header.Set("Authorization", "Bearer "+adminToken)
	for name := range st.header {
		request.Header.Set(name, s.expand(st.header.Get(name)))
	}
	response, err := http.DefaultTransport.RoundTrip(request) // follows no redirect
	if err != nil {
		return outcome{}, err
	}
	defer response.Body.Close()
	output, err := readBody(response, st.until)
	fields := map[string]any{"status": response.StatusCode}
	for _, name := range slices.Concat(comparedHeaders, st.also) {
		if value := response.Header.Get(name); value != "" {
			fields[name] = value
		}
	}
	return outcome{newResult(fields, output), response.StatusCode >= 400, output}, err
}

// readBody reads to the end, or in a stream of events to the end of the first match of until.
func readBody(response *http.Response, until *regexp.Regexp) (string, error) {
	var body strings.Builder
	if until == nil || !strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		_, err := io.Copy(&body, response.Body)
		return body.String(), err
	}
	for !strings.HasSuffix(body.String(), "\n\n") || !until.MatchString(body.String()) {
		if _, err := io.CopyN(&body, response.Body, 1); err != nil {
			return body.String(), err
		}
	}
	return body.String(), nil
}

func (s *side) command(ctx context.Context, st *step) (outcome, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", st.text)
	var stdout, stderr strings.Builder
	cmd.Stdin = strings.NewReader(s.expand(st.body))
	cmd.Dir = s.dir
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.Env = []string{"TZ=UTC", "LC_ALL=C.UTF-8"}
	cmd.WaitDelay = patience
	for name, value := range s.variables {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	err := cmd.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		err = ctx.Err()
	}
	code := cmd.ProcessState.ExitCode()
	return outcome{
		newResult(map[string]any{"exit": code}, stdout.String()), code != 0, stdout.String() + stderr.String(),
	}, err
}
