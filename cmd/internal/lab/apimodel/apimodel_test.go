package apimodel

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
)

var (
	campaign = flag.Duration("for", 0, "how long TestCampaign runs")
	from     = flag.Int("from", 100, "its first seed")
)

// check compares everything readable with the model.
func (r *run) check() error {
	var jobs []struct {
		Name, Status                        string
		Version                             int
		Disabled                            bool
		SuccessCount, ErrorCount, SkipCount int
		DependentJobs                       []string
	}
	if err := r.read("/v1/jobs", &jobs); err != nil {
		return err
	}
	var got, want []string
	for _, j := range jobs {
		got = append(got,
			fmt.Sprintf("%s: version %d, disabled %t, %d succeeded, %d failed, %d skipped, last %q, before %q",
				j.Name, j.Version, j.Disabled, j.SuccessCount, j.ErrorCount, j.SkipCount, j.Status, j.DependentJobs))
	}
	for _, name := range r.model.names() {
		j := r.model.jobs[name]
		want = append(want,
			fmt.Sprintf("%s: version %d, disabled %t, %d succeeded, %d failed, %d skipped, last %q, before %q",
				name, j.version, j.def.Disabled, j.success, j.failed, j.skips, j.status, r.model.dependents(name)))
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("got the jobs\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
	}
	for _, name := range r.model.names() {
		var executions []struct {
			Cause, State string
			Group        uint64
		}
		if err := r.read("/v1/jobs/"+name+"/executions?skipped=true&waiting=true", &executions); err != nil {
			return err
		}
		var is []string
		for _, x := range executions {
			is = append(is, x.Cause+" "+x.State)
		}
		kept := r.model.jobs[name].kept()
		if got, want := strings.Join(is, ", "), texts(kept); got != want {
			return fmt.Errorf("the executions of %s are\n\t%s\nwant\n\t%s", name, got, want)
		}
		for i, x := range kept {
			r.ids[x] = executions[i].Group
		}
		if err := r.checkAttention(r.model.jobs[name]); err != nil {
			return err
		}
		var bookings []struct{ Key string }
		if err := r.read("/v1/jobs/"+name+"/bookings", &bookings); err != nil {
			return err
		}
		want := r.model.jobs[name].booked
		if len(bookings) != len(want) ||
			slices.ContainsFunc(bookings, func(b struct{ Key string }) bool { return !want[b.Key] }) {
			return fmt.Errorf("the bookings of %s are %v, want %v", name, bookings, want)
		}
		var versions []struct{ Version int }
		if err := r.read("/v1/jobs/"+name+"/versions", &versions); err != nil {
			return err
		}
		for i, v := range versions {
			if latest := r.model.jobs[name].version; v.Version != latest-i || len(versions) != min(latest, 20) {
				return fmt.Errorf("the versions of %s are %v, want the latest twenty up to %d", name, versions, latest)
			}
		}
	}
	return r.checkNamed()
}

// checkNamed compares the calendars and pauses with the model.
func (r *run) checkNamed() error {
	got := map[string]int{}
	for _, list := range []string{"/v1/calendars", "/v1/pauses", "/v1/resources"} {
		var all []struct {
			Name    string
			Version int
			Users   []string
		}
		if err := r.read(list, &all); err != nil {
			return err
		}
		for _, n := range all {
			path := list + "/" + n.Name
			got[path] = n.Version
			if !slices.Equal(slices.Sorted(slices.Values(n.Users)), r.model.users(path)) {
				return fmt.Errorf("%s is used by %q, want %q", path, n.Users, r.model.users(path))
			}
		}
	}
	if !maps.Equal(got, r.model.named) {
		return fmt.Errorf("the calendars and pauses have the versions %v, want %v", got, r.model.named)
	}
	return nil
}

// read decodes JSON with snake_case keys.
func (r *run) read(path string, into any) error {
	answer := r.ask("GET", path, "", "")
	if answer.Code != 200 {
		return fmt.Errorf("GET %s is answered %d %s", path, answer.Code, answer.Body)
	}
	return json.Unmarshal([]byte(plain.Replace(answer.Body.String())), into)
}

var plain = strings.NewReplacer(
	`"success_count"`, `"SuccessCount"`, `"error_count"`, `"ErrorCount"`,
	`"skip_count"`, `"SkipCount"`, `"dependent_jobs"`, `"DependentJobs"`,
)

// calls counts all calls made.
var calls int

// compare runs the steps in order, and then repeats every write. A panic in the product counts as a failure.
func compare(all []step, knobs ...string) (r *run, err error) {
	r = newRun(knobs...)
	defer func() {
		calls += r.count
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
		_ = r.world.state.Close()
	}()
	for _, s := range all {
		if err := r.do(s); err != nil {
			return r, err
		}
		if r.model.unsure {
			break
		}
		if err := r.check(); err != nil {
			return r, err
		}
	}
	for nth := 0; nth < len(r.made) && !r.model.unsure; nth++ {
		if err := r.again(nth); err != nil {
			return r, err
		}
	}
	if !r.model.unsure {
		err = r.check()
	}
	return r, cmp.Or(err, r.world.state.CheckInvariants())
}

// shrink removes the steps that a failure does not need.
func shrink(all []step) []step {
	for size := len(all) / 2; size > 0; {
		smaller := false
		for i := 0; i+size <= len(all); {
			fewer := slices.Concat(all[:i], all[i+size:])
			if _, err := compare(fewer); err != nil {
				all, smaller = fewer, true
			} else {
				i += size
			}
		}
		if !smaller || size > 1 {
			size /= 2
		}
	}
	return all
}

// try compares the world of a seed with the model, and fails with a minimal list of calls.
func try(t *testing.T, from *rapid.Generator[[]step], seed int) {
	t.Helper()
	all := from.Example(seed)
	if _, err := compare(all); err != nil {
		r, err := compare(shrink(all))
		t.Fatalf("seed %d: %v\nafter\n%s", seed, err, strings.Join(r.calls, "\n"))
	}
}

// The API behaves as documented for any sequence of calls.
func TestAPIMatchesModel_heavy(t *testing.T) {
	heavytest.Only(t)
	for seed := range 100 {
		try(t, steps, seed)
	}
	try(t, plainSteps, 307874) // a list releases a run of one job, and adds a job after it
	try(t, plainSteps, 326386) // a write is more than an hour old
	try(t, steps, 13000159)    // a job is edited while the scheduler is paused
}

// The model notices rules that are broken on purpose.
func TestModelDetectsBrokenRules_heavy(t *testing.T) {
	heavytest.Only(t)
	for _, knob := range []string{
		"no-overlap-check", "forget-requests", "ephemeral-goes-on",
		"successes-push-failure", "ignore-writes-paused", "forget-outbox", "any-success-settles", "chain-forgets-owed",
	} {
		t.Run(knob, func(t *testing.T) {
			for seed := range 200 {
				if _, err := compare(steps.Example(seed), knob); err != nil {
					return
				}
			}
			t.Error("200 sequences of calls show no difference")
		})
	}
}

// TestCampaign tries one seed after another for the duration of -for, and at least one. `sim campaign` reads
// its last line.
func TestCampaign(t *testing.T) {
	seed := *from
	defer func() { t.Logf("%d calls, seeds %d to %d", calls, *from, seed) }()
	for end := time.Now().Add(*campaign); ; seed++ {
		try(t, steps, seed)
		if time.Now().After(end) {
			return
		}
	}
}
