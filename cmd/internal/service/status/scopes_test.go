package status

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARoleThatAGroupCanPassForIsNamed(t *testing.T) {
	scope := &orrerypb.NamedRecord{Named: &orrerypb.Named{Team: &orrerypb.Scope{Roles: []*orrerypb.Grant{{Group: "boss@example.com"}}}}}
	if got := ambiguousRole("shop", scope); !strings.Contains(got, "any group of that name: write user:boss@example.com") {
		t.Errorf("got %q", got)
	}
	scope.Addresses = []string{"boss@example.com"}
	if got := ambiguousRole("shop", scope); got != "" {
		t.Errorf("an entry that only matches the address: %q", got)
	}
}
