package output

import (
	"fmt"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestTruncatedOutputKeepsItsReason(t *testing.T) {
	const failed = "exit status 1; output:\nfirst\nlast\n"
	for name, tt := range map[string]struct {
		x     api.Execution
		limit int
		want  string
		cut   bool
	}{
		"whole":             {api.Execution{Output: failed}, 100, failed, false},
		"as long as may be": {api.Execution{Output: failed}, len(failed), failed, false},
		"a failure":         {api.Execution{Output: failed}, 28, "exit status 1; output:\nlast\n", true},
		"too large":         {api.Execution{Output: failed}, 5, "last\n", true},
		"a success":         {api.Execution{Output: failed, Success: true}, 28, failed[len(failed)-28:], true},
	} {
		truncateOutput(&tt.x, tt.limit)
		if tt.x.Output != tt.want || tt.x.OutputTruncated != tt.cut {
			t.Errorf("%s: %q, truncated %t; want %q", name, tt.x.Output, tt.x.OutputTruncated, tt.want)
		}
		if want := name != "too large" && name != "a success"; tt.x.OutputHasReason != want {
			t.Errorf("%s: OutputHasReason is %t", name, tt.x.OutputHasReason)
		}
	}
}

// An output that did not fit on the disk stays marked as truncated, and the stored end is shown.
func TestOutputOnAFullDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		x    api.Execution
		text string
		want string
		cut  bool
	}{
		"a whole file": {api.Execution{Output: "last\n", Success: true}, "first\nlast\n", "first\nlast\n", false},
		"a longer one": {
			api.Execution{Output: "last\n", Success: true},
			"efore\nfirst\nand the last\n",
			"efore\nfirst\nand the last\n",
			true,
		},
		"of a failure": {
			api.Execution{Output: "exit status 1; output:\nlast\n"},
			"exit status 1; output:\nfirst\nlast\n",
			"exit status 1; output:\nfirst\nlast\n",
			false,
		},
		"nothing was kept": {api.Execution{Output: "last\n", Success: true}, "", "last\n", true},
		"the end is missed": {
			api.Execution{Output: "last\n", Success: true}, "first\nsecond\n", "first\nsecond\n", true,
		},
	} {
		tt.x.OutputTruncated = true
		replaceOutput(&tt.x, tt.text, 25)
		if tt.x.Output != tt.want || tt.x.OutputTruncated != tt.cut {
			t.Errorf("%s: %q, truncated %t; want %q, %t", name, tt.x.Output, tt.x.OutputTruncated, tt.want, tt.cut)
		}
	}
}

// tails is a spool that records which attempts are read.
type tails struct {
	Spool
	read []string
}

func (s *tails) Tail(a execution.AttemptID, _ spool.Stream, _ int) ([]byte, error) {
	s.read = append(s.read, fmt.Sprintf("%d.%d of attempt %d", a.Execution, a.Slot, a.N))
	return []byte("the whole"), nil
}

// A list reads files only for truncated local outputs, and only up to a limit.
func TestListsReadOnlyTruncatedOutputs(t *testing.T) {
	files := &tails{}
	_, client, _, _ := situation{}.open(t)
	reader := NewReader(&world{spool: files}, nil, nil)
	all := []api.Execution{
		{ID: "1", Group: 1, Attempt: 1, NodeName: "self", Output: "brief"},
		{ID: "2", Group: 2, Attempt: 1, NodeName: "b", Output: "hole", OutputTruncated: true},
		{ID: "3.1", Group: 3, Attempt: 2, NodeName: "self", Output: "hole", OutputTruncated: true},
	}
	reader.FillList(client, all, 100)
	want := []string{"3.1 of attempt 2"}
	if !slices.Equal(files.read, want) || all[0].Output != "brief" ||
		!all[1].OutputTruncated || all[2].Output != "the whole" || all[2].OutputTruncated {
		t.Errorf("read %q, want %q; shown are %+v", files.read, want, all)
	}
	files.read = nil
	reader.FillList(
		client, slices.Repeat([]api.Execution{{ID: "3", NodeName: "self", OutputTruncated: true}}, maxFilled+1), 100,
	)
	if len(files.read) != maxFilled {
		t.Errorf("%d files are read, want %d", len(files.read), maxFilled)
	}
}

func (*tails) CreatedNs(execution.AttemptID) int64 { return 0 }
