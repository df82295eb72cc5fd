package work

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestACallIsInDoubtIfItWasSentAndNotAnswered(t *testing.T) {
	type attempts = []*orrerypb.AttemptRecord
	ended := func(reason, output string) *orrerypb.AttemptRecord {
		return &orrerypb.AttemptRecord{Reason: reason, Result: &orrerypb.Result{Output: []byte(output)}}
	}
	refused, reset := ended("exit", "call not sent: connection refused"), ended("exit", "call failed: connection reset")
	for name, c := range map[string]struct {
		attempts attempts
		want     Doubt
	}{
		"refused":              {attempts{refused}, ""},
		"reset":                {attempts{reset}, CallSent},
		"reset, then refused":  {attempts{reset, refused}, CallSent},
		"answered":             {attempts{ended("exit", "answered 400")}, ""},
		"timeout":              {attempts{ended("timeout", "aborted")}, CallSent},
		"timeout, unconnected": {attempts{ended("timeout", "call not sent: aborted")}, ""},
	} {
		if got := DoubtOfSlot(&orrerypb.SlotRecord{N: 1, Attempts: c.attempts}, true); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
