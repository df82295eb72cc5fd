package notify

import (
	"errors"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
)

// The combined result says whether any receiver must be retried, and when.
func TestCombine(t *testing.T) {
	refused, broken := orrery.Invalidf("refused"), errors.New("broken")
	short, long := &batchedError{time.Second}, &batchedError{time.Minute}
	for name, c := range map[string]struct {
		errs  []error
		code  orrery.Code // "": all were notified
		again time.Duration
	}{
		"no receivers":                 {nil, "", 0},
		"all were notified":            {[]error{nil, nil}, "", 0},
		"one never will be":            {[]error{nil, refused}, orrery.Invalid, 0},
		"none ever will be":            {[]error{refused, refused}, orrery.Invalid, 0},
		"one waits":                    {[]error{nil, refused, long}, orrery.Internal, time.Minute},
		"the first one's turn is next": {[]error{short, long}, orrery.Internal, time.Second},
		"the last one's turn is next":  {[]error{long, short}, orrery.Internal, time.Second},
		"one failed":                   {[]error{broken, nil}, orrery.Internal, 0},
		"one failed, and one waits":    {[]error{broken, long}, orrery.Internal, shortRetry},
		"one failed, and is not first": {[]error{broken, short}, orrery.Internal, time.Second},
	} {
		err := combine(c.errs)
		var again time.Duration
		if retry, ok := errors.AsType[retryAfter](err); ok {
			again = retry.delay()
		}
		if (err == nil && c.code != "") ||
			(err != nil && (c.code == "" || (orrery.CodeOf(err) == orrery.Invalid) != (c.code == orrery.Invalid))) ||
			again != c.again {
			t.Errorf("%s: %v, again in %v; want code %q and %v", name, err, again, c.code, c.again)
		}
	}
}

// Notified receivers are remembered until the notification is done, for a bounded number of
// notifications.
func TestProgress(t *testing.T) {
	var p progress
	refused := errors.New("refused")
	p.set(7, "mail", nil)
	p.set(7, "slack", refused)
	done := p.get(7)
	if len(done) != 2 || done["mail"] != nil || !errors.Is(done["slack"], refused) || len(p.get(8)) != 0 {
		t.Errorf("notified: %v, and for another notification: %v", done, p.get(8))
	}
	p.forget(7)
	if len(p.get(7)) != 0 {
		t.Errorf("a finished notification still has %v", p.get(7))
	}
	for id := range uint64(2 * maxProgress) {
		p.set(id, "mail", nil)
		if len(p.rows) > maxProgress {
			t.Fatalf("%d notifications are remembered", len(p.rows))
		}
	}
}
