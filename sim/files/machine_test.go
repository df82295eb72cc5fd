package files

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

const ms = time.Millisecond

// steady takes exactly a millisecond per sync.
func steady() disk.Config { return disk.Config{Sync: netsim.Range{Lo: ms, Hi: ms}} }

func full() disk.Config { c := steady(); c.Full = true; return c }

func broken() disk.Config { c := steady(); c.FailPPM = netsim.Million; return c }

func lying() disk.Config { c := steady(); c.Lies = true; return c }

// machine is a clock with timers for one disk, and records the results of syncs. Its methods panic
// on unexpected errors.
type machine struct {
	*Disk
	worldtest.Clock
	results []string // "NAME" for a success, "NAME: ERROR" for a failure
}

func newMachine(seed uint64, config disk.Config) *machine {
	m := &machine{}
	m.Disk = New(m, netsim.Stream(seed, "disk"), config)
	return m
}

// settle lets all syncs end.
func (m *machine) settle() { m.Pass(time.Minute) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (m *machine) open(path string, flags Flags) *File {
	f, err := m.Open(path, flags)
	must(err)
	return f
}

// put creates a file, or overwrites the start of an existing one.
func (m *machine) put(path, text string) { m.putAt(path, 0, text) }

func (m *machine) putAt(path string, offset int64, text string) {
	f := m.open(path, Write|Create)
	_, err := f.WriteAt([]byte(text), offset)
	must(err)
	must(f.Close())
}

func (m *machine) truncate(path string, size int64) {
	f := m.open(path, Write)
	must(f.Truncate(size))
	must(f.Close())
}

// ask starts a sync, and records the result under the path.
func (m *machine) ask(path string) {
	f := m.open(path, Read)
	f.Sync(func(err error) {
		if err != nil {
			path += ": " + err.Error()
		}
		m.results = append(m.results, path)
	})
	must(f.Close())
}

// sync starts syncs and waits for them.
func (m *machine) sync(paths ...string) {
	for _, path := range paths {
		m.ask(path)
		m.settle()
	}
}

// text returns a file's content.
func (m *machine) text(path string) string {
	f := m.open(path, Read)
	size, err := f.Size()
	must(err)
	b, err := io.ReadAll(io.NewSectionReader(f, 0, size))
	must(err)
	must(f.Close())
	return string(b)
}

// tree renders the whole disk: "a=text d/ d/b=text". Long files are shown as runs of equal letters, zeros as 0.
func (m *machine) tree() string {
	var all []string
	var walk func(dir string)
	walk = func(dir string) {
		entries, err := m.List("/" + dir)
		must(err)
		for _, e := range entries {
			path := dir + e.Name
			if e.Kind == Directory {
				all = append(all, path+"/")
				walk(path + "/")
			} else {
				all = append(all, path+"="+runs(m.text(path)))
			}
		}
	}
	walk("")
	return strings.Join(all, " ")
}

// runs shortens a text: "aaa" of 4096 letters is a*4096.
func runs(text string) string {
	text = strings.ReplaceAll(text, "\x00", "0")
	var b strings.Builder
	for len(text) > 0 {
		n := len(text) - len(strings.TrimLeft(text, text[:1]))
		if n > 8 {
			fmt.Fprintf(&b, "%c*%d ", text[0], n)
		} else {
			b.WriteString(text[:n])
		}
		text = text[n:]
	}
	return strings.TrimSuffix(b.String(), " ")
}

func want(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

func wantErr(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// after runs do under many seeds, cuts the power, and counts the outcomes.
func after(do func(m *machine)) map[string]int {
	return outcomes(steady(), func(m *machine) string { do(m); m.PowerLoss(); return m.tree() })
}

func outcomes(config disk.Config, do func(m *machine) string) map[string]int {
	return worldtest.Outcomes(func(seed uint64) string { return do(newMachine(seed, config)) })
}
