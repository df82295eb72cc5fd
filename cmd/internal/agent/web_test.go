package agent

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/config"
)

// The host names in addresses of members are accepted by their APIs.
func TestHostsOf(t *testing.T) {
	got := hostsOf(config.Config{
		HTTPHosts: []string{"proxy.example"}, HTTPAddr: ":8080", AdvertiseAddr: "{{ \"s1.example\" }}",
		Join: []string{"s2.example:8946"}, RetryJoin: []string{"orrery.default.svc", "10.0.0.1", "a:b:c"},
	})
	if want := []string{"proxy.example", "s1.example", "s2.example", "orrery.default.svc", "10.0.0.1"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// An agent whose API has failed exits: it could not be monitored.
func TestAgentExitsWithItsAPI(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	m := newMember(Options{})
	(&apiServer{server: &http.Server{}, listener: l}).start(m.fail)
	if err := <-m.failures; !strings.Contains(err.Error(), "serve the API: ") {
		t.Error(err)
	}
}
