package output

import (
	"cmp"
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// situation says where an attempt ran, and what each source has of its output.
type situation struct {
	member    string // see world; "": the execution was skipped
	admission uint64
	elsewhere bool
	runs      bool             // it has not ended
	result    *orrerypb.Result // what the state has
	spooled   bool             // the spool of "self" has the output
	archive   *bucket          // nil: the member cannot read the archive
}

func (s situation) open(t *testing.T) (*Reader, *gateway.Client, Part, *caller) {
	x := &orrerypb.ExecutionRecord{Id: 7, State: uint32(execution.StateClosed), Elsewhere: s.elsewhere}
	record := &orrerypb.AttemptRecord{N: 1, Member: s.member, Admission: s.admission, EndedNs: 1, Result: s.result}
	if s.runs {
		x.State = uint32(execution.StateRunning)
		record.EndedNs = 0
	}
	if s.member != "" {
		x.Slots = []*orrerypb.SlotRecord{{Member: s.member, N: 1, Attempts: []*orrerypb.AttemptRecord{record}}}
	}
	w := &world{execution: x, spool: spoolWith(t, "")}
	if s.spooled {
		w.spool = spoolWith(t, "spool's end")
	}
	var archived *offload.Reader
	if s.archive != nil {
		archived = offload.NewReader(t.TempDir(), s.archive)
	}
	to := &caller{}
	client := gateway.New(w, gateway.Options{}).Client(t.Context(), gateway.Request{Listener: to})
	return NewReader(w, w, archived), client, Part{Execution: x}, to
}

// Read, Follow and Fill take an output from the first source that has it, and say why if it is incomplete.
func TestTheFirstSourceThatHasAnOutputProvidesIt(t *testing.T) {
	var (
		long      = &orrerypb.Result{Output: []byte("end"), Truncated: true}
		short     = &orrerypb.Result{Output: []byte("end")}
		restarted = &orrerypb.Result{Output: []byte("end"), Reason: string(execution.ReasonRestarted)}

		full    = bucketWith(t, "archive's end")
		empty   = &bucket{}
		off     = &bucket{err: archive.ErrNoArchive}
		broken  = &bucket{err: errors.New("timeout")}
		damaged = &bucket{objects: maps.Clone(full.objects)}
	)
	for name := range damaged.objects {
		damaged.objects[name] = []byte("no gzip")
	}
	for name, tt := range map[string]struct {
		situation
		text    string     // what the caller gets; of a damaged copy, its end
		missing string     // in the warning, the last event or the error; "": the output is complete
		code    check.Code // of Read's error. Follow has the error only while the attempt runs
		filled  string     // what Fill gives, if that is not text
	}{
		"no attempt, no output": {},
		"the own spool comes before the archive": {
			situation: situation{member: "self", result: long, spooled: true, archive: full},
			text:      "spool's end",
		},
		"another member comes before the archive": {
			situation: situation{member: "near", result: long, spooled: true, archive: full},
			text:      "member's end",
		},
		"the archive comes before a remote worker, but for a short end": {
			situation: situation{member: "edge", admission: 7, result: long, archive: full},
			text:      "archive's end", filled: "worker's end",
		},
		"a remote worker comes before an empty archive": {
			situation: situation{member: "edge", admission: 7, result: long, archive: empty},
			text:      "worker's end",
		},
		"and before a damaged copy": {
			situation: situation{member: "edge", admission: 7, result: long, archive: damaged},
			text:      "worker's end",
		},
		"and before an archive that is away": {
			situation: situation{member: "edge", admission: 7, result: long, archive: broken},
			text:      "worker's end",
		},
		"a run elsewhere is only in the state": {
			situation: situation{member: "far", elsewhere: true, result: long, archive: full},
			text:      "end", missing: "no longer kept",
		},
		"the archive replaces the own spool": {
			situation: situation{member: "self", result: long, archive: full},
			text:      "archive's end",
		},
		"the archive replaces a member": {
			situation: situation{member: "far", result: long, archive: full},
			text:      "archive's end",
		},
		"the archive replaces a worker without a link": {
			situation: situation{member: "dark", admission: 7, result: long, archive: full},
			text:      "archive's end",
		},
		"the archive replaces a worker's spool": {
			situation: situation{member: "swept", admission: 7, result: long, archive: full},
			text:      "archive's end",
		},
		"the state replaces a missing pack": {
			situation: situation{member: "far", result: short, archive: full},
			text:      "end",
		},
		"a restart may have shortened an output": {
			situation: situation{member: "far", result: restarted, archive: full},
			text:      "archive's end", filled: "end",
		},
		"a damaged copy says so": {
			situation: situation{member: "far", result: long, archive: damaged},
			text:      "as stored by the cluster:\nend", missing: "is damaged", filled: "end",
		},
		"the state replaces a missing archive": {
			situation: situation{member: "self", result: long},
			text:      "end", missing: "no longer kept",
		},
		"the state replaces an archive that is off": {
			situation: situation{member: "far", result: long, archive: off},
			text:      "end", missing: "no answer",
		},
		"the state replaces an empty archive": {
			situation: situation{member: "far", result: long, archive: empty},
			text:      "end", missing: "no answer, and the archive has nothing in output/far/",
		},
		"a worker's successor is not asked": {
			situation: situation{member: "edge", admission: 6, result: long, archive: empty},
			text:      "end", missing: "the archive has nothing in output/edge/remote-6/",
		},
		"a failed member may return": {
			situation: situation{member: "far"},
			missing:   "no answer", code: check.Unavailable,
		},
		"a member that has left does not": {
			situation: situation{member: "gone"},
			missing:   "no longer a member", code: check.NotFound,
		},
		"nor does one that is forgotten": {
			situation: situation{member: "forgotten"},
			missing:   "no longer a member", code: check.NotFound,
		},
		"nor does one whose name a worker has": {
			situation: situation{member: "edge"},
			missing:   "no longer a member", code: check.NotFound,
		},
		"an unreadable archive may have it": {
			situation: situation{member: "gone", archive: broken},
			missing:   "the archive cannot be read: timeout", code: check.Unavailable,
		},
		"a running attempt's member may return": {
			situation: situation{member: "far", runs: true},
			missing:   "no answer", code: check.Unavailable,
		},
		"a running attempt's worker may be new": {
			situation: situation{member: "new", admission: 8, runs: true},
			missing:   "it is not a member", code: check.Unavailable,
		},
	} {
		verify := func(t *testing.T, got *caller, err error, code check.Code) {
			t.Helper()
			if (err != nil) != (code != "") || (err != nil && check.CodeOf(err) != code) {
				t.Errorf("the error is %v, want the code %q", err, code)
			}
			if err != nil {
				got.missing = err.Error()
			}
			if got.text != tt.text && (tt.archive != damaged || !strings.HasSuffix(got.text, tt.text)) {
				t.Errorf("the output is %q, want %q", got.text, tt.text)
			}
			if (got.missing == "") != (tt.missing == "") || !strings.Contains(got.missing, tt.missing) {
				t.Errorf("missing is %q, want %q", got.missing, tt.missing)
			}
		}
		t.Run(name+"/read", func(t *testing.T) {
			reader, client, part, to := tt.open(t)
			verify(t, to, reader.Read(client, part, Query{}, to), tt.code)
		})
		t.Run(name+"/follow", func(t *testing.T) {
			reader, client, part, to := tt.open(t)
			var code check.Code
			if tt.runs {
				code = tt.code
			}
			verify(t, to, reader.Follow(client, part, Query{}, Position{}, to), code)
		})
		t.Run(name+"/fill", func(t *testing.T) {
			reader, client, part, _ := tt.open(t)
			x := api.Execution{
				ID: "7", Group: 7, Attempt: 1, NodeName: tt.member, Success: true,
				Output: string(tt.result.GetOutput()), OutputTruncated: tt.result.GetTruncated(),
			}
			reader.Fill(client, part, &x, 100)
			want := cmp.Or(tt.filled, tt.text)
			truncated := tt.result == long && want == "end"
			if x.Output != want || x.OutputTruncated != truncated {
				t.Errorf("the output is %q, truncated %t; want %q, %t", x.Output, x.OutputTruncated, want, truncated)
			}
		})
	}
}

func TestARemoteWorkerSearchesItselfAndComesFirstAfterTheArchiveHasFailed(t *testing.T) {
	b := bucketWith(t, "archive's end")
	s := situation{member: "edge", admission: 7, result: &orrerypb.Result{Truncated: true}, archive: b}
	reader, client, part, _ := s.open(t)
	want := func(q Query, text string) {
		t.Helper()
		to := &caller{}
		if err := reader.Read(client, part, q, to); err != nil || to.text != text {
			t.Errorf("%+v: got %q, %v; want %q", q, to.text, err, text)
		}
	}
	want(Query{Search: true}, "worker's end")
	b.err = errors.New("timeout")
	want(Query{}, "worker's end")
	b.err = nil
	want(Query{}, "worker's end")
	reader.archiveFailed.Add(-int64(archivePause))
	want(Query{Tail: shortTail + 1}, "archive's end")
}
