package longtest

import (
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
)

// fake is a test that records how it ends.
type fake struct {
	testing.TB
	name, outcome string
}

func (f *fake) Name() string          { return f.name }
func (f *fake) Skip(...any)           { f.end("skipped") }
func (f *fake) Skipf(string, ...any)  { f.end("skipped") }
func (f *fake) Fatalf(string, ...any) { f.end("failed") }

func (f *fake) end(outcome string) {
	f.outcome = outcome
	runtime.Goexit()
}

func outcome(t *testing.T, name string, test func(testing.TB)) string {
	f, done := &fake{t, name, "ran"}, make(chan struct{})
	go func() {
		defer close(done)
		test(f)
	}()
	<-done
	return f.outcome
}

func TestNamesSelectTests(t *testing.T) {
	former := func(t testing.TB) { Former(t) }
	for _, c := range []struct {
		name, value string
		test        func(testing.TB)
		want        string
	}{
		{"TestA_long", "", Only, "skipped"},
		{"TestA_long/part", "1", Only, "ran"},
		{"TestA", "", Only, "failed"},
		{"TestA/part_long", "1", Only, "failed"},
		{"TestA_alone", "", Only, "skipped"},
		{"TestA_alone", "1", Only, "ran"},
		{"TestA_soak", "", Only, "skipped"},
		{"TestA_soak", "1", Only, "ran"},
		{"BenchmarkA", "", Only, "skipped"},
		{"BenchmarkA/part", "1", Only, "ran"},
		{"TestA_upgrade", "", former, "skipped"},
		{"TestA_upgrade", "orrery", former, "ran"},
		{"TestA_long", "", former, "failed"},
	} {
		t.Setenv("LONG", c.value)
		t.Setenv("LIVE_FORMER", c.value)
		if got := outcome(t, c.name, c.test); got != c.want {
			t.Errorf("%s with %q %s, want %s", c.name, c.value, got, c.want)
		}
	}
}

func TestAMissingToolFailsCIUnlessSkipNamesIt(t *testing.T) {
	for name, c := range map[string]struct {
		ci                 bool
		skip, want, logged string
	}{
		"outside CI":         {false, "", "skipped", ""},
		"in CI":              {true, "", "failed", ""},
		"named":              {true, "rpm,cron", "skipped", "cron\n"},
		"only others, named": {true, "rpm,cronie", "failed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			log := ""
			if c.ci {
				log = filepath.Join(t.TempDir(), "skipped")
			}
			t.Setenv("SKIP_LOG", log)
			t.Setenv("SKIP", c.skip)
			got := outcome(t, "TestA", func(t testing.TB) { Missing(t, "cron", "not installed") })
			if logged, _ := os.ReadFile(log); got != c.want || string(logged) != c.logged {
				t.Errorf("%s and logged %q, want %s and %q", got, logged, c.want, c.logged)
			}
		})
	}
}

func TestAHeavyTestRunsOnlyIfItIsSelected(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	for _, c := range []struct{ name, run, want string }{
		{"TestA_heavy", "", "skipped"},
		{"TestA_heavy", "_heavy$", "ran"},
		{"TestA", "TestA", "failed"},
	} {
		run.Set(c.run)
		if got := outcome(t, c.name, heavytest.Only); got != c.want {
			t.Errorf("%s with -run %q %s, want %s", c.name, c.run, got, c.want)
		}
	}
}
