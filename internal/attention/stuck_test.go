package attention

import (
	"testing"
	"time"
)

func TestARunWithoutAUsualTimeCanBeStuck(t *testing.T) {
	for name, c := range map[string]struct {
		run  Run
		want bool
	}{
		"a first backup":             {Run{Ran: 5 * time.Hour}, false},
		"until the morning":          {Run{Ran: 7 * time.Hour}, true},
		"a service":                  {Run{Ran: 70 * time.Hour, MayLast: true}, false},
		"a few beside it":            {Run{Ran: 4 * time.Minute, Beside: 3}, false},
		"they fill the slots":        {Run{Ran: 6 * time.Minute, Beside: 5, FillsSlots: true}, true},
		"they pile up":               {Run{Ran: 20 * time.Minute, Beside: 20}, true},
		"a job that is usually fast": {Run{Ran: 4 * time.Minute, Usual: time.Second, Beside: 3}, true},
		"a job that always overlaps": {Run{Ran: 8 * time.Minute, Usual: 8 * time.Minute, Beside: 7, FillsSlots: true}, false},
	} {
		if got := c.run.IsStuck(); got != c.want {
			t.Errorf("%s: stuck is %t", name, got)
		}
	}
}
