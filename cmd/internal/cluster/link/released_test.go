package link

import (
	"fmt"
	"strings"
	"testing"
)

// Workers and servers of release 1.1.0 say this to each other. New fields may follow; another change needs a new
// protocol beside this one.
func TestTheReleasedProtocolIsSpoken(t *testing.T) {
	if got := fmt.Sprint(protocol, " ", Path, " ", headerHello); got != "orrery.link.1 /v1/link Orrery-Worker" {
		t.Errorf("the protocol, path and header are %s", got)
	}
	if got := fmt.Sprintf("%.8x", Key("key").Hash()); got != "2c70e12b7a0646f9" {
		t.Errorf("a key has the hash %s, so stored ones would not match", got)
	}
	for released, value := range map[string]any{
		`{"name":"w","key_hash":"AQ=="`: Application{Name: "w", KeyHash: []byte{1}},
		`{"name":"w","admission":{"cluster":"c","id":1},"incarnation":2,"process":"p"`: hello{
			Name: "w", Admission: Admission{Cluster: "c", ID: 1}, Incarnation: 2, Process: "p",
		},
		`{"tags":{"a":"b"},"executors":["shell"],"slots":3,"version":"1.1.0","draining":true`: Profile{
			Tags: map[string]string{"a": "b"}, Executors: []string{"shell"}, Slots: 3, Version: "1.1.0", Draining: true,
		},
	} {
		if got := string(marshal(value)); !strings.HasPrefix(got, released) {
			t.Errorf("%T is %s, want it to begin with %s", value, got, released)
		}
	}
}
