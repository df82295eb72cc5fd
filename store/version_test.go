package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func raising(version uint32) *orrerypb.Command {
	return &orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: version}},
	}
}

// The next release offers one version more, and raises the state once all servers run it.
func TestARaiseOnlyMovesTheVersionUp(t *testing.T) {
	s := newState(t)
	s.data.Offers = Version + 1
	for i, c := range []struct {
		to, want uint32
		changes  bool
	}{{Version, Version, false}, {Version + 1, Version + 1, true}, {Version, Version + 1, false}} {
		answers, _ := s.Apply(uint64(i+1), 1, entryOf(raising(c.to)))
		if got := s.Meta().Version; got != c.want || answers[0].Changed != c.changes {
			t.Errorf("after a raise to %d, the version is %d, and the answer %v", c.to, got, answers[0])
		}
	}

	behind := newState(t)
	err := behind.Restore(bytes.NewReader(written(s, pieceWritten)))
	want := fmt.Sprintf("the state needs version %d of apply, this server offers %d", Version+1, Version)
	if check.CodeOf(err) != check.Invalid || !strings.HasSuffix(err.Error(), want) || behind.Index() != 0 {
		t.Errorf("a server of this release has entry %d of the raised state: %v", behind.Index(), err)
	}
}
