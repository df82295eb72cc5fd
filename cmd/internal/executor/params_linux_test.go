package executor_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// withParams gives an attempt the parameter customer, and the secret parameter token.
func withParams(t *testing.T, p actors.StartProcess, customer string) actors.StartProcess {
	sealed, err := vault.New([]byte("the key of the cluster")).Seal(option.SealedName("token"), password)
	if err != nil {
		t.Fatal(err)
	}
	p.Run.Params = &orrerypb.Values{
		Plain:  map[string]string{"customer": customer},
		Sealed: map[string][]byte{"token": sealed},
	}
	p.Run.Date = int32(schedule.NewDate(2027, time.March, 3))
	return p
}

func TestValuesAreNeverShellCode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := boot(t, dir, "r1", withVault(io.Discard))
	mark := filepath.Join(dir, "mark")
	value := `'"; touch ` + mark + "; $(touch " + mark + `) {{secret "db"}}`
	r := m.run(withSecret(t,
		withParams(t, shellOf(1, map[string]string{"command": `printf '%s|%s' "$customer" "$token"`}), value),
		"another secret",
	))
	if _, err := os.Stat(mark); err == nil || !r.Succeeded || string(r.Output) != value+"|[redacted]" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	m.Close()
	_ = filepath.WalkDir(dir, func(path string, d os.DirEntry, _ error) error {
		if d == nil || !d.Type().IsRegular() {
			return nil
		}
		if b, _ := os.ReadFile(path); strings.Contains(string(b), password) {
			t.Errorf("%s has the secret parameter", path)
		}
		return nil
	})
}

// The answer is the whole output, so that later jobs can read paths in it.
func TestParametersOfCalls(t *testing.T) {
	t.Parallel()
	heard := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		heard <- r.URL.Path + " " + r.URL.Query().Get("c") + " " + string(body)
		_, _ = io.WriteString(w, `{"id": 7}`)
	}))
	defer server.Close()
	m := boot(t, t.TempDir(), "r1", withVault(io.Discard))
	r := m.run(withParams(t, order(1, "http", map[string]string{
		"url":    server.URL + `/{{param "date"}}?c={{param "customer"}}`,
		"method": "POST",
		"body":   `{"c": "{{param "customer"}}", "t": "{{param "token"}}"}`,
	}), `a&b="c"`))
	if !r.Succeeded || string(r.Output) != `{"id": 7}` {
		t.Fatalf("%+v: %q", r, r.Output)
	}
	if got, want := <-heard, `/2027-03-03 a&b="c" {"c": "a&b=\"c\"", "t": "`+password+`"}`; got != want {
		t.Errorf("heard %s, want %s", got, want)
	}
}

func TestResults(t *testing.T) {
	t.Parallel()
	m := boot(t, t.TempDir(), "r1", withVault(io.Discard))
	for name, c := range map[string]struct {
		script, output string // with f for the file
		reason         execution.Reason
		results        map[string]string
	}{
		"none": {script: `test ! -e $f && test $(stat -c %a ${f%/*}) = 700`},
		"lines": {
			script:  `echo rows=1 >> $f; echo rows=12 >> $f; echo a=b=c >> $f`,
			results: map[string]string{"rows": "12", "a": "b=c"},
		},
		"several lines, as JSON": {
			script:  `printf %s '{"text": "a\nb"}' > $f`,
			results: map[string]string{"text": "a\nb"},
		},
		"replaced":              {script: `echo a=1 > $f.new; mv $f.new $f`, results: map[string]string{"a": "1"}},
		"the folder is removed": {script: `rmdir ${f%/*}`},
		"of a failure": {
			script:  `echo a=1 > $f; exit 3`,
			reason:  execution.ReasonExit,
			results: map[string]string{"a": "1"},
		},
		"a secret":          {script: `echo "t=$token" > $f`, results: map[string]string{"t": "[redacted]"}},
		"a stray line":      {script: `printf 'text=a\nb\n' > $f`, reason: execution.ReasonResults, output: "line 2"},
		"bad, of a failure": {script: `echo b > $f; exit 3`, reason: execution.ReasonExit, output: "exit status 3"},
		"too long": {
			script: `for i in $(seq 300); do echo "t=$token"; done > $f`,
			reason: execution.ReasonResults,
			output: "results",
		},
		"a pipe": {script: `mkfifo $f`, reason: execution.ReasonResults, output: "not a regular file"},
	} {
		r := m.run(withParams(t, shellOf(nextFence(), map[string]string{
			"shell":   "true",
			"command": `f=$ORRERY_RESULTS; echo "<$f>"; ` + c.script,
		}), ""))
		if r.Reason != c.reason || r.Succeeded != (c.reason == "") ||
			!maps.Equal(r.Results, c.results) || !strings.Contains(string(r.Output), c.output) {
			t.Errorf("%s: %+v: %s", name, r, r.Output)
		}
		_, rest, _ := strings.Cut(string(r.Output), "</")
		path, _, _ := strings.Cut(rest, ">")
		if _, err := os.Lstat("/" + path); err == nil {
			t.Errorf("%s: /%s is left", name, path)
		}
	}
}

// Results from which a job takes its items may be longer, and each item gets its position.
func TestALongListAndThePositionOfAnItem(t *testing.T) {
	t.Parallel()
	m := boot(t, t.TempDir(), "r1")
	for _, list := range []bool{false, true} {
		run := shellOf(nextFence(), map[string]string{
			"shell":   "true",
			"command": `echo "ids=[$(seq -s, 1000000 1001023)]" > "$ORRERY_RESULTS"; echo $ORRERY_INDEX of $ORRERY_TOTAL`,
		})
		run.Run.HandOver = &orrerypb.HandOver{List: list}
		run.Run.Index = 2
		run.Run.Total = 5
		r := m.run(run)
		if r.Succeeded != list || (list && len(r.Results["ids"]) != 8*1024+1) ||
			!strings.Contains(string(r.Output), "2 of 5") {
			t.Errorf("with a list %t: %s, %d bytes: %s", list, r.Reason, len(r.Results["ids"]), r.Output)
		}
	}
}

// A folder of results whose name something else has taken is replaced, and none outlives its supervisor.
func TestFoldersOfResults(t *testing.T) {
	t.Parallel()
	m := boot(t, t.TempDir(), "r1")
	folder := func() string {
		r := m.run(shellOf(nextFence(), map[string]string{
			"shell":   "true",
			"command": `echo "in=${ORRERY_RESULTS%/*}" > "$ORRERY_RESULTS"`,
		}))
		if !r.Succeeded {
			t.Fatalf("%+v: %s", r, r.Output)
		}
		return r.Results["in"]
	}
	first := folder()
	if again := folder(); again != first || os.Remove(first) != nil {
		t.Fatalf("first %s, then %s", first, again)
	}
	if err := os.Symlink(t.TempDir(), first); err != nil {
		t.Fatal(err)
	}
	defer os.Remove(first)
	last := folder()
	m.Close()
	stopSupervisor(t, m.dir)
	if _, err := os.Lstat(last); last == first || err == nil {
		t.Errorf("%s is left, after %s", last, first)
	}
}

// A job of another user can write its results, but cannot make the supervisor read a file for it.
func TestResultsOfAnotherUser(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	dir := openDir(t)
	private := filepath.Join(dir, "private")
	if err := os.WriteFile(private, []byte("key=private"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := boot(t, dir, "r1")
	as := func(command string) execution.Result {
		return m.run(shellOf(nextFence(), map[string]string{"su": "nobody", "command": command}))
	}
	if r := as(`echo "user=$(id -un)" >> "$ORRERY_RESULTS"`); !r.Succeeded || r.Results["user"] != "nobody" {
		t.Errorf("%+v: %s", r, r.Output)
	}
	r := as(`ln -sf ` + private + ` "$ORRERY_RESULTS"`)
	if r.Reason != execution.ReasonResults || r.Results != nil ||
		!strings.Contains(string(r.Output), "permission denied") {
		t.Errorf("%+v: %s", r, r.Output)
	}
}
