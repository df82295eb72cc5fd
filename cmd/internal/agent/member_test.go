package agent

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/telemetry"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Every key that is documented as reloadable has a handler, on each kind of member that uses it.
func TestSettingsAreTheReloadableKeys(t *testing.T) {
	remote := Options{Config: config.Config{Connect: "https://orrery.example"}}
	for _, m := range []*member{newClusterMember(Options{}).member, newRemoteWorker(remote).member} {
		var keys, reloadable []string
		for _, s := range m.kind.settings() {
			keys = append(keys, s.keys...)
		}
		for _, key := range config.Reloadable() {
			if m.cfg.Uses(key) {
				reloadable = append(reloadable, key)
			}
		}
		slices.Sort(keys)
		slices.Sort(reloadable)
		if !slices.Equal(keys, reloadable) {
			t.Errorf("%T handles %q, but %q are reloadable", m.kind, keys, reloadable)
		}
	}
}

// full returns a member whose configuration sets everything.
func full(t *testing.T) *clusterMember {
	rpcPort, _ := strconv.Atoi(networktest.Port(t))
	some := []string{"127.0.0.1:1"}
	return newClusterMember(Options{
		Version: "test",
		Manual:  func(string, string) *web.File { return nil },
		Log:     slog.New(slog.DiscardHandler),
		Network: network.System(),
		Config: config.Config{
			Server:               true,
			NodeName:             "n1",
			Datacenter:           "dc1",
			Region:               "eu",
			DataDir:              t.TempDir(),
			Tags:                 map[string]string{"role": "web"},
			BindAddr:             networktest.Address(t),
			AdvertiseAddr:        "127.0.0.1",
			RPCPort:              rpcPort,
			HTTPAddr:             "127.0.0.1:0",
			Profile:              "local",
			BootstrapExpect:      1,
			Join:                 some,
			RetryJoin:            some,
			RetryMax:             1,
			RetryInterval:        time.Second,
			RaftMultiplier:       1,
			SerfReconnectTimeout: time.Hour,
			Encrypt:              "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
			HTTPHosts:            []string{"a"},
			TrustedProxies:       []string{"127.0.0.1"},
			CORSOrigins:          []string{"http://a"},
			HTTPMaxBody:          1,
			HTTPRate:             1,
			UI:                   true,
			EnablePrometheus:     true,
			MetricsAnonymous:     true,
			DisableShell:         true,
			DisableSu:            true,
			JobEnv:               []string{"A"},
			SpoolMaxBytes:        1,
			SpoolMaxAge:          time.Hour,
			Recording:            1 << 20,
			StatsdAddr:           "127.0.0.1:1",
			DogStatsdAddr:        "127.0.0.1:1",
			DogStatsdTags:        []string{"a:b"},
			OTelEndpoint:         "http://127.0.0.1:1",
		},
	})
}

// A closed member leaves no goroutine and no open file.
func TestClosedMemberLeaksNothing(t *testing.T) {
	before := goleak.IgnoreCurrent()
	m := full(t)
	witness.ClosesFiles(t, m.cfg.DataDir)
	if err := errors.Join(m.open(t.Context()), m.start(t.Context())); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); m.gossip.Self().Internal[bootstrappedTag] == ""; time.Sleep(
		10 * time.Millisecond,
	) {
		if time.Now().After(end) {
			t.Fatal("gossip does not show that this server is bootstrapped")
		}
	}
	if err := m.close(); err != nil {
		t.Fatal(err)
	}
	// Raft never answers what is in its queues at shutdown, so goroutines that wait for such an answer
	// remain.
	unanswered := goleak.IgnoreTopFunction("github.com/hashicorp/raft.(*deferError).Error")
	var left error
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
		if left = goleak.Find(before, unanswered); left == nil {
			return
		}
	}
	t.Error(left)
}

// If the configuration sets everything, so do the configurations of all parts.
func TestEveryPartIsFullyConfigured(t *testing.T) {
	t.Parallel()
	m := full(t)
	defer func() {
		if err := m.close(); err != nil {
			t.Error(err)
		}
	}()
	if err := m.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := m.file.update(func(n *memberState) {
		n.Cluster = "c1"
		n.Drains = true
		n.Scoped = true
		n.Told = encodeTold([]*orrerypb.RecordTold{{Receiver: "config:1"}})
	}); err != nil {
		t.Fatal(err)
	}
	m.found = []actors.ProcessFound{{}}
	m.former = []uint64{1}
	runs := m.executorConfig()
	runs.Options.RunAs = m.executorOptions(config.Config{RunAs: "nobody"}).RunAs // opening it this way would need root
	runs.Options.Docker = m.executorOptions(config.Config{Docker: "unix:///none"}).Docker
	pods := m.executorOptions(config.Config{KubernetesNamespace: "jobs", Kubeconfig: "/none"})
	runs.Options.KubernetesNamespace = pods.KubernetesNamespace
	runs.Options.Kubeconfig = pods.Kubeconfig
	ports := m.ports()
	ports.Executor.RunAs = runs.Options.RunAs
	m.cfg.RunAs = "nobody"
	m.cfg.ProxyIdentity = "id-token"
	m.cfg.OIDCGroups = "groups"
	m.cfg.OIDCDomain = "example.com"
	for part, c := range map[string]struct {
		cfg any
		not []string // fields that only tests and simulations set, or nothing
	}{
		"gossip":    {m.gossipConfig(), []string{"Claim"}},
		"transport": {m.transportConfig(new(net.TCPListener)), []string{"Fault"}},
		"raft":      {m.raftConfig(), []string{"Watch", "SnapshotEvery"}},
		"notify":    {m.notifyConfig(notify.Hooks{Link: "a"}), nil},
		"executor":  {runs, []string{"Command", "HangTimeout", "Attempt"}},
		// A proxy's claims need no provider.
		"api": {
			m.apiOptions([]auth.Token{{}}, errNoServer),
			[]string{"MaxRestore", "Issuer", "ClientID", "ClientSecret", "Callback", "Scopes", "Audiences", "Roots"},
		},
		"its API":   {backend{m}.Self(), nil},
		"telemetry": {telemetryOf(m.cfg), nil},
		"actors": {
			ports,
			[]string{"Status", "Diverged", "Watcher", "Tags", "Remote"},
		},
	} {
		for _, name := range unset(reflect.ValueOf(c.cfg)) {
			if !slices.Contains(c.not, name) {
				t.Errorf("%s lacks %s", part, name)
			}
		}
	}
}

// A part that one kind of member lacks belongs into the type of the other.
func TestAnOpenMemberHasNoNilPart(t *testing.T) {
	t.Parallel()
	server := full(t)
	remote := newRemoteWorker(Options{Log: server.log, Network: network.System(), Config: config.Config{
		Connect: "http://" + networktest.Address(t), ConnectToken: "token",
		NodeName: "w1", DataDir: t.TempDir(), Recording: 1 << 20,
	}})
	for _, m := range []*member{server.member, remote.member} {
		if err := m.kind.open(t.Context()); err != nil {
			t.Errorf("%T: %v", m.kind, err)
		}
		for _, v := range []reflect.Value{reflect.ValueOf(m).Elem(), reflect.ValueOf(m.kind).Elem()} {
			for i := range v.NumField() {
				switch field := v.Field(i); field.Kind() {
				case reflect.Pointer, reflect.Interface, reflect.Chan, reflect.Func:
					if field.IsNil() {
						t.Errorf("%T: %s is nil", m.kind, v.Type().Field(i).Name)
					}
				}
			}
		}
		if err := m.close(); err != nil {
			t.Error(err)
		}
	}
}

// unset returns the exported fields with zero values in a struct and its nested structs.
func unset(v reflect.Value) (names []string) {
	for i := range v.NumField() {
		switch field := v.Type().Field(i); {
		case !field.IsExported():
		case v.Field(i).IsZero():
			names = append(names, field.Name)
		case field.Type.Kind() == reflect.Struct && field.Type != reflect.TypeFor[notify.Hooks]():
			names = append(names, unset(v.Field(i))...)
		}
	}
	return names
}

// A member keeps its name, unless it is new and has one configured.
func TestMemberName(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ given, was, want string }{
		{"", "", host}, {"a", "", "a"}, {"", "b", "b"}, {"b", "b", "b"}, {"a", "b", ""},
	} {
		m := newClusterMember(Options{Log: slog.New(slog.DiscardHandler), Config: config.Config{NodeName: c.given}})
		m.file = &memberFile{state: memberState{Name: c.was}}
		err := m.openName(t.Context())
		if (err != nil) != (c.want == "") || (err == nil && (m.name != c.want || m.file.get().Name != c.want)) {
			t.Errorf("%+v: it is %q, and will be %q; %v", c, m.name, m.file.get().Name, err)
		}
	}
}

// A dev server generates its secret unless one is configured.
func TestDevServerSecret(t *testing.T) {
	const secret = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	for want, cfg := range map[string]config.Config{
		"its own": {Dev: true}, "that": {Dev: true, Encrypt: secret}, "none": {Dev: true, Insecure: true},
	} {
		m := newClusterMember(Options{Config: cfg})
		m.name = "n1"
		if err := m.openTrust(t.Context()); err != nil {
			t.Fatal(err)
		}
		is := "its own"
		given, _ := cfg.Key()
		if m.key == nil {
			is = "none"
		} else if bytes.Equal(m.key, given) {
			is = "that"
		}
		if is != want || m.trust.Secure() != (want != "none") {
			t.Errorf("%+v has %s, want %s", cfg, is, want)
		}
	}
}

// The host names in addresses of members are accepted by their APIs.
func TestHostsOf(t *testing.T) {
	got := hostsOf(config.Config{
		HTTPHosts: []string{"proxy.example"}, HTTPAddr: ":8080", AdvertiseAddr: "{{ \"s1.example\" }}",
		Join: []string{"s2.example:8946"}, RetryJoin: []string{"orrery.default.svc", "10.0.0.1", "a:b:c"},
	})
	want := []string{"proxy.example", "s1.example", "s2.example", "orrery.default.svc", "10.0.0.1"}
	if !slices.Equal(got, want) {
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
	m := newClusterMember(Options{})
	(&apiServer{server: &http.Server{}, listener: l}).start(m.fail)
	if err := <-m.failures; !strings.Contains(err.Error(), "serve the API: ") {
		t.Error(err)
	}
}

func TestHasPrivateTmp(t *testing.T) {
	for mounts, want := range map[string]bool{
		"": false,
		"35 24 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n41 35 0:33 / /tmp rw,nosuid - tmpfs tmpfs rw\n": false,
		"35 24 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n" +
			"612 35 8:1 /tmp/systemd-private-2f1c-orrery.service-Zk3vXe/tmp /tmp rw,relatime shared:313 - ext4 /dev/sda1 rw\n": true,
	} {
		if got := hasPrivateTmp(mounts); got != want {
			t.Errorf("%t, want %t, of\n%s", got, want, mounts)
		}
	}
}

func TestInternalTagsFitIntoGossip(t *testing.T) {
	for mark, server := range map[string]bool{drainTag: false, bootstrappedTag: true, removedTag: true} {
		if !slices.Contains(gossip.Marks(server), mark) {
			t.Errorf("the limit of tags does not count %q", mark)
		}
	}
}

// starts is a Supervisor that records the last start.
type starts struct {
	actors.Supervisor
	run *orrerypb.RunAttempt
}

func (s *starts) Start(p actors.StartProcess) { s.run = p.Run }

// Attempts carry their cluster's id on every member, without changing the actors' copy.
func TestAttemptsNameTheirCluster(t *testing.T) {
	m := &member{
		name:      "m1",
		file:      &memberFile{state: memberState{Cluster: "c1"}},
		telemetry: telemetry.New(telemetry.Config{}),
	}
	m.kind = &clusterMember{member: m}
	run := &orrerypb.RunAttempt{Job: "a"}
	sent, is := m.traced(run).(*orrerypb.RunAttempt)
	if !is || sent.Cluster != "c1" || sent.Job != "a" || run.Cluster != "" {
		t.Errorf("to another member: %v, of %v", sent, run)
	}
	m.leader.update(1, "m1")
	here := &starts{}
	tracingSupervisor{here, m}.Start(actors.StartProcess{Run: run})
	if here.run.GetCluster() != "c1" || run.Cluster != "" {
		t.Errorf("here: %v, of %v", here.run, run)
	}
}
