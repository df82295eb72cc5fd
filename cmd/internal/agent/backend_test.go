package agent

import (
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member that is not a server refuses raft requests, and handles all others.
func TestBackendWithoutRaft(t *testing.T) {
	b := backend{newClusterMember(Options{})}
	_, peers := b.Peers()
	for what, err := range map[string]error{
		"its servers":    peers,
		"to remove one":  b.RemovePeer(t.Context(), "s1"),
		"to hand over":   b.TransferLeadership(t.Context()),
		"a backup":       b.Backup(t.Context(), io.Discard),
		"to restore one": b.Restore(t.Context(), strings.NewReader(""), api.RestoreOptions{}),
	} {
		if !errors.Is(err, errNoServer) {
			t.Errorf("asked for %s it says %v", what, err)
		}
	}
	events, _, stop := b.Events(0, 0)
	defer stop()
	read := &orrerypb.ClientRequest{
		Request: &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}},
	}
	if events != nil || b.Lags() != nil || b.refuseStaleRead(read) ||
		b.retired(gossip.Info{Status: placement.MemberAlive}) {
		t.Error("it acts as a server")
	}
	b.handOver() // does nothing
}

// Every field of a member is shown.
func TestMemberOfSetsAllFields(t *testing.T) {
	shown := memberOf(gossip.Info{
		Name:        "a",
		Address:     "127.0.0.1:1",
		Incarnation: 1,
		Status:      placement.MemberAlive,
		Server:      true,
		Tags:        map[string]string{"a": "b"},
		Internal:    map[string]string{drainTag: "1"},
		Protocol:    [6]uint8{1, 2, 3, 4, 5, 6},
		Executors:   []string{"shell"},
		Slots:       1,
		Version:     "1",
		Cluster:     "two",
	}, "one")
	names := unset(reflect.ValueOf(shown))
	if !slices.Equal(names, []string{"Resources", "RunAs", "Outdated", "Sick", "OnlySu", "PausedBy", "Remote"}) {
		// Which heartbeats and the state carry, not gossip.
		t.Errorf("not shown: %q", names)
	}
	for _, ids := range [][2]string{{"one", "one"}, {"", "one"}, {"one", ""}} {
		if memberOf(gossip.Info{Cluster: ids[0]}, ids[1]).Foreign {
			t.Errorf("a member of %q is foreign to %q", ids[0], ids[1])
		}
	}
	left := memberOf(gossip.Info{Status: placement.MemberLeft, Internal: map[string]string{drainTag: "1"}}, "")
	if left.Draining {
		t.Error("a member that has left is still draining")
	}
}
