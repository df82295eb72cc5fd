package gossip

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/serf/serf"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

// A member of an earlier release sends no role tag unless its user set one.
func TestTagsOfAnotherRelease(t *testing.T) {
	former := map[string]string{
		"_inc":    "1",
		"_exec":   "http,shell",
		"dc":      "dc1",
		"region":  "global",
		"version": "0.1",
		"server":  "true",
		"port":    "6868",
	}
	for given, want := range map[string]string{"": "orrery", "web": "web"} {
		if given != "" {
			former["role"] = given
		}
		info, ok := infoOf(serf.Member{
			Name:   "old",
			Addr:   net.IPv4(127, 0, 0, 1),
			Tags:   former,
			Status: serf.StatusAlive,
		})
		all := fmt.Sprint(info.Tags)
		if !ok || all != "map[dc:dc1 port:6868 region:global role:"+want+" server:true version:0.1]" {
			t.Errorf("with role %q it has %s", given, all)
		}
		delete(former, "role")
	}
	for what, m := range map[string]serf.Member{
		"another program's":      {Addr: net.IPv4(127, 0, 0, 1), Tags: map[string]string{"dc": "dc1"}},
		"one without an address": {Tags: former},
	} {
		if info, ok := infoOf(m); ok {
			t.Errorf("%s member is taken for one: %+v", what, info)
		}
	}
}

// Other members receive every setting that they need.
func TestTagsRoundTrip(t *testing.T) {
	c := Config{
		Incarnation: 1 << 40,
		Server:      true,
		Expect:      3,
		Cluster:     "c1",
		Datacenter:  "dc2",
		Region:      "north",
		Executors:   []string{"http", "shell"},
		Slots:       8,
		Version:     "1.2",
	}
	want := Info{
		Name:        "s1",
		Address:     "10.0.0.1:8946",
		RPC:         "10.0.0.1:6868",
		Incarnation: 1 << 40,
		Server:      true,
		Expect:      3,
		Cluster:     "c1",
		Version:     "1.2",
		Executors:   []string{"http", "shell"},
		Slots:       8,
		Protocol:    [6]uint8{1, 2, 3, 4, 5, 6},
		Tags: map[string]string{
			"dc":       "dc2",
			"region":   "north",
			"rpc_addr": "10.0.0.1:6868",
			"role":     "orrery",
			"server":   "true",
			"port":     "6868",
			"version":  "1.2",
			"expect":   "3",
		},
	}
	for expect, says := range map[int]string{0: "", 1: "1 1", 3: "3 "} {
		tags := Config{Server: true, Expect: expect}.own("", "")
		if got := tags[tagExpect] + " " + tags[tagBootstrap]; strings.TrimSpace(got) != strings.TrimSpace(says) {
			t.Errorf("a server that expects %d says %q, want %q", expect, got, says)
		}
	}
	for status, is := range map[serf.MemberStatus]placement.MemberStatus{
		serf.StatusAlive:   placement.MemberAlive,
		serf.StatusLeaving: placement.MemberAlive,
		serf.StatusFailed:  placement.MemberFailed,
	} {
		got, ok := infoOf(serf.Member{
			Name: "s1", Addr: net.IPv4(10, 0, 0, 1), Port: 8946, Tags: c.own(want.RPC, "6868"), Status: status,
			ProtocolMin: 1, ProtocolMax: 2, ProtocolCur: 3, DelegateMin: 4, DelegateMax: 5, DelegateCur: 6,
		})
		got.Internal = nil
		want.Status = is
		if diff := cmp.Diff(want, got); !ok || diff != "" {
			t.Errorf("%v (-said +heard):\n%s", status, diff)
		}
	}
}
