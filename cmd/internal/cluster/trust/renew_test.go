package trust

import (
	"bytes"
	"testing"
)

// TestARenewalGoesByTheWallClock: the time since the issue must include steps of the clock, which a monotonic
// reading leaves out.
func TestARenewalGoesByTheWallClock(t *testing.T) {
	tr, err := FromKey(bytes.Repeat([]byte{1}, keySize), "a")
	if err != nil {
		t.Fatal(err)
	}
	if issued := tr.identity().issued; issued != issued.Round(0) {
		t.Errorf("issued at %v, with a monotonic reading", issued)
	}
}
