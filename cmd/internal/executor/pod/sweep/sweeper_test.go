package sweep

import (
	"errors"
	"strings"
	"testing"
)

func TestAListIsReportedOnlyWhileItKeepsFailing(t *testing.T) {
	var s Sweeper
	refused := errors.New("refused")
	for i, step := range []struct {
		err      error
		reported bool
	}{{refused, false}, {refused, false}, {refused, true}, {refused, true}, {nil, false}, {refused, false}} {
		s.noteList(step.err)
		if strings.HasSuffix(s.ListError(), ": refused") != step.reported {
			t.Errorf("list %d: %q; want it reported: %v", i+1, s.ListError(), step.reported)
		}
	}
}
