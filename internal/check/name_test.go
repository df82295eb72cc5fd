package check

import (
	"testing"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

// The suggested spelling of a name is valid and stable.
func TestOneWayToWriteAName(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringN(1, 10, maxNameBytes/4).Draw(t, "name")
		plain := plainName(name)
		if (Name("name", name) == nil && plain != name) || plainName(plain) != plain {
			t.Fatalf("%q is accepted, and written %q, and that %q", name, plain, plainName(plain))
		}
	})
}
