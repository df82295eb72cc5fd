package convert

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// backupOf returns the state in the backup that a release has saved; see testdata/releases/save.
func backupOf(t *testing.T, release string) *store.State {
	backup, err := exec.Command("tar", "-xzOf", "testdata/releases/"+release+".tar.gz", "./backup.snapshot").Output()
	if err != nil {
		t.Fatal(err)
	}
	state, err := ReadSnapshot(t.Context(), bytes.NewReader(backup), discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = state.Close() })
	if err := state.CheckInvariants(); err != nil {
		t.Error(err)
	}
	return state
}

func TestFormerRulesBecomeKeys(t *testing.T) {
	for release, keys := range map[string]map[string]string{
		"preview-1": {"quoted": `\"x\"`},
		"preview-2": {"quoted": `\"x\"`},
		"1.0.0":     {"closing": "working_days:2", "locked": "resource_queue:10000", "call": "slash:1"},
		"1.1.0":     {"closing": "working_days:1", "items": "parallel_percent:true"},
		"1.2.0":     {"deploy": "parallel_percent:true"},
		"1.3.0":     {"deploy": "parallel_percent:true"},
	} {
		t.Run(release, func(t *testing.T) {
			state := backupOf(t, release)
			for name, key := range keys {
				def, _ := state.InForce(name)
				if text := def.Record.Job.String(); !strings.Contains(strings.ReplaceAll(text, `\\\"`, `\"`), key) || def.Record.Version != 1 {
					t.Errorf("version %d of %s lacks %s: %s", def.Record.Version, name, key, text)
				}
			}
			tokens := state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListTokens{ListTokens: &orrerypb.ListTokensRequest{}}}).Tokens
			if hasTokens := !strings.HasPrefix(release, "preview"); hasTokens != (len(tokens) == 1) {
				t.Errorf("the tokens are %v", tokens)
			}
			if state.Meta().SharesUsers != (release < "1.1.0" || strings.HasPrefix(release, "preview")) {
				t.Errorf("jobs without a scope may run as the users of scopes: %t", state.Meta().SharesUsers)
			}
		})
	}
}

func TestAReplayContinuesWithTheEntriesOfThisRelease(t *testing.T) {
	data := keptData(t, "version8")
	r := NewReplay(t.Context(), discard)
	defer r.Close()
	put := &orrerypb.PutJob{Job: &orrerypb.Job{Name: "after-the-upgrade", Schedule: "@manually"}}
	next := Entry{data.LastIndex() + 1, data.Term, wire.Marshal(&orrerypb.Entry{
		NeedsVersion: store.FirstVersion,
		Term:         data.Term,
		Commands:     []*orrerypb.Command{{Body: &orrerypb.Command_PutJob{PutJob: put}}},
	})}
	err := r.Restore(data.Index, data.Term, bytes.NewReader(data.Snapshot))
	for _, e := range append(data.Entries, next) {
		err = errors.Join(err, r.Apply(e))
	}
	state, last := r.State()
	if err := errors.Join(err, last); err != nil {
		t.Fatal(err)
	}
	if want := converted(t, data).JobCount() + 1; state.JobCount() != want || r.Index() != next.Index {
		t.Errorf("%d jobs at entry %d, want %d at %d", state.JobCount(), r.Index(), want, next.Index)
	}
}

func TestTheStoreRefusesWhatIsNotConverted(t *testing.T) {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	err = state.Restore(bytes.NewReader(keptFile(t, "version8", "snapshot")))
	if err == nil || !strings.Contains(err.Error(), "must be converted") {
		t.Errorf("got %v", err)
	}
}

func TestDamagedDataAreRefusedWithTheCause(t *testing.T) {
	data := keptData(t, "version7")
	damaged := bytes.Clone(data.Snapshot)
	damaged[len(damaged)/2] ^= 1
	if _, err := ReadSnapshot(t.Context(), bytes.NewReader(damaged), discard); err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("a damaged snapshot: %v", err)
	}

	c := Start()
	defer c.Close()
	data.Entries[1].Content = []byte{0x08, 0x01, 0xff}
	_, err := c.Convert(t.Context(), data, discard)
	if check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), "read the entry after") {
		t.Errorf("a damaged entry: %v", err)
	}
}

func TestAConversionEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := new(Converter) // not the spare one, which other tests would have to compile again
	c.err = c.start()
	if _, err := c.Convert(ctx, keptData(t, "version7"), discard); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// The file of such a job is older than the conversion.
func TestAWriteCannotSilentlyUndoTheConversion(t *testing.T) {
	state := backupOf(t, "1.0.0")
	apply := func(command *orrerypb.Command) *orrerypb.Answer {
		command.AtNs, command.Revision = state.Meta().LastAtNs, state.Meta().Revision
		answers, _ := state.Apply(state.Index()+1, state.Term(), &orrerypb.Entry{Term: state.Term(), Commands: []*orrerypb.Command{command}})
		return answers[0]
	}
	put := func(name string, edit func(*orrerypb.Job)) *orrerypb.Answer {
		def, j := state.InForce(name)
		next := proto.CloneOf(def.Record.Job)
		edit(next)
		put := &orrerypb.PutJob{Job: next, Base: def.Base(), NextNs: j.NextNs}
		return apply(&orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: put}})
	}
	acknowledge := func(name string, span time.Duration) *orrerypb.Answer {
		problem := &orrerypb.AcknowledgeProblem{Id: "upgraded:" + name, ForNs: int64(span)}
		return apply(&orrerypb.Command{Body: &orrerypb.Command_AcknowledgeProblem{AcknowledgeProblem: problem}})
	}
	written := map[string]string{"closing": "working_days: weekday_starts", "locked": "resource_queue: 10000", "renamed": "slash: allow"}
	def, _ := state.InForce("locked")
	if a := apply(&orrerypb.Command{Body: &orrerypb.Command_SetEnabled{SetEnabled: &orrerypb.SetEnabled{Name: "locked", Base: def.Base()}}}); !a.Changed {
		t.Fatalf("disable a job, which settles nothing: %v", a)
	}
	def, _ = state.InForce("call")
	rename := &orrerypb.RenameJob{Job: "call", To: "renamed", Base: def.Base()}
	if a := apply(&orrerypb.Command{Body: &orrerypb.Command_RenameJob{RenameJob: rename}}); !a.Changed {
		t.Fatalf("rename a job, which settles nothing: %v", a)
	}
	for name, undo := range map[string]func(*orrerypb.Job){
		"closing": func(j *orrerypb.Job) { j.WorkingDays = 0 },
		"locked":  func(j *orrerypb.Job) { j.ResourceQueue = 0 },
		"renamed": func(j *orrerypb.Job) { j.Params["repo"].Slash = 0 },
	} {
		if a := put(name, func(j *orrerypb.Job) { j.Owner = "ann" }); !a.Changed {
			t.Errorf("an edit of %s that keeps the key: %v", name, a)
		}
		if a := put(name, undo); !strings.Contains(a.Text, "problem acknowledge upgraded:"+name) || !strings.Contains(a.Text, written[name]) {
			t.Errorf("the old file of %s: %v", name, a)
		}
		if a := acknowledge(name, time.Hour); a.Changed {
			t.Errorf("the note of %s is acknowledged for an hour", name)
		}
		acknowledge(name, 0)
		if a := put(name, undo); !a.Changed {
			t.Errorf("the removal of the key of %s, after that: %v", name, a)
		}
	}
}

func TestStoredJobsKeepTheDefaultsOfTheirRelease(t *testing.T) {
	backup, err := os.ReadFile("testdata/defaults.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	state, err := ReadSnapshot(t.Context(), bytes.NewReader(backup), discard)
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	stored := func(name string) job.Job {
		def, _ := state.InForce(name)
		return wire.ToJob(def.Record.Job)
	}
	for name, want := range map[string][2]string{
		"pipe":    {"shell", "true"}, // which is /bin/sh
		"get":     {"method", "GET"},
		"pod":     {"ends_with", "first"},
		"publish": {"mandatory", ""}, // which only the short spelling turns on
	} {
		if config := stored(name).ExecutorConfig; config[want[0]] != want[1] {
			t.Errorf("%s has %v, want %q", name, config, want)
		}
	}
	if slash := stored("file").Params["path"].Slash; slash != job.SlashAllow {
		t.Errorf("the parameter that ends a path has slash: %v", slash)
	}
	if on := stored("alarm").Needs[0].On; on != job.NeedFailure {
		t.Errorf("the alarm runs on: %v", on)
	}
}
