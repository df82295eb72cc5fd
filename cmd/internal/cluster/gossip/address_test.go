package gossip

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-sockaddr"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestSplitAddress(t *testing.T) {
	for text, want := range map[string]struct {
		host string
		port int
		ok   bool
	}{
		"10.0.0.1":                  {"10.0.0.1", 7, true},
		"10.0.0.1:5":                {"10.0.0.1", 5, true},
		"name":                      {"name", 7, true},
		"name.example:0":            {"name.example", 0, true},
		":5":                        {"", 5, true},
		"":                          {"", 7, true},
		"::1":                       {"::1", 7, true},
		"[::1]":                     {"::1", 7, true},
		"[::1]:5":                   {"::1", 5, true},
		"2001:db8:0:0:0:0:0:1:8946": {"2001:db8:0:0:0:0:0:1", 8946, true}, // as a template makes it
		"name:port":                 {},
		"name:":                     {},
		"name:65536":                {},
		"name:-1":                   {},
		"a:b:c":                     {},
		"a:b:5":                     {},
	} {
		host, port, err := splitAddress(text, 7)
		if host != want.host || port != want.port || (err == nil) != want.ok {
			t.Errorf("%q: %q, %d, %v; want %+v", text, host, port, err, want)
		}
	}
}

func TestLoadPeers(t *testing.T) {
	g := &Gossip{cfg: Config{Remember: filepath.Join(t.TempDir(), "peers")}}
	if got := g.loadPeers(); got != nil {
		t.Errorf("without a file %v is remembered", got)
	}
	text := "10.0.0.1:1\n\nnonsense\n10.0.0.2\n[::1]:5\n" + strings.Repeat("x", 100_000) + "\n"
	if err := os.WriteFile(g.cfg.Remember, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := g.loadPeers(); !slices.Equal(got, []string{"10.0.0.1:1", "[::1]:5"}) {
		t.Errorf("remembered %v", got)
	}
}

// The stored addresses are those of the last other members seen, until the member leaves.
func TestSavePeers(t *testing.T) {
	dir := t.TempDir()
	witness.ClosesFiles(t, dir)
	g := &Gossip{cfg: Config{Name: "self", Remember: filepath.Join(dir, "peers")}}
	at := func(name, address string, status placement.MemberStatus) Info {
		return Info{Name: name, Address: address, Status: status}
	}
	self := at("self", "10.0.0.9:1", placement.MemberAlive)
	a := at("a", "10.0.0.1:1", placement.MemberAlive)
	b := at("b", "10.0.0.2:1", placement.MemberAlive)
	gone := at("a", "10.0.0.1:1", placement.MemberFailed)
	for i, c := range []struct {
		members []Info
		left    bool
		want    string
	}{
		{[]Info{a, b, self}, false, "[10.0.0.1:1 10.0.0.2:1]"},
		{[]Info{gone, b, self}, false, "[10.0.0.2:1]"},
		{[]Info{gone, self}, false, "[10.0.0.2:1]"},
		{[]Info{a, self}, true, "[10.0.0.2:1]"},
		{
			slices.Repeat([]Info{b}, 2*maxRemembered),
			false,
			fmt.Sprint(slices.Repeat([]string{b.Address}, maxRemembered)),
		},
	} {
		g.left = c.left
		g.savePeers(c.members)
		if fmt.Sprint(g.loadPeers()) != c.want {
			t.Errorf("%d: remembered are %v, want %s", i, g.loadPeers(), c.want)
		}
	}
	g.forgetPeers()
	if g.loadPeers() != nil {
		t.Errorf("%v is not forgotten", g.loadPeers())
	}
	t.Chdir(t.TempDir())
	g.cfg.Remember = ""
	g.left = false
	g.savePeers([]Info{a})
	if made, err := os.ReadDir("."); err != nil || len(made) > 0 {
		t.Errorf("without Config.Remember it writes %v, %v", made, err)
	}
}

// The advertised address is reachable even if the member listens on all interfaces.
func TestAdvertiseAddress(t *testing.T) {
	machine := machineAddress()
	if private, _ := sockaddr.GetPrivateIP(); private != "" && machine != private {
		t.Errorf("advertised %s, want %s", machine, private)
	}
	for _, c := range []struct{ text, bound, want string }{
		{"", "10.0.0.1", "10.0.0.1:7"},
		{"10.0.0.2", "10.0.0.1", "10.0.0.2:7"},
		{"10.0.0.2:5", "", "10.0.0.2:5"},
		{`{{ "10.0.0.2" }}`, "", "10.0.0.2:7"},
		{"", "", net.JoinHostPort(machine, "7")},
		{"", "0.0.0.0", net.JoinHostPort(machine, "7")},
		{"0.0.0.0:5", "10.0.0.1", net.JoinHostPort(machine, "5")},
		{":5", "10.0.0.1", ""},
		{"{{", "10.0.0.1", ""},
		{"no..name", "10.0.0.1", ""},
	} {
		got, err := advertiseAddress(t.Context(), c.text, c.bound, 7)
		if (err == nil) != (c.want != "") || (err == nil && got.String() != c.want) {
			t.Errorf("%q on %q: %v, %v; want %s", c.text, c.bound, got, err, c.want)
		}
	}
}

// A join address defaults to the member's own port, and the member's own address is skipped.
func TestResolveJoinAddresses(t *testing.T) {
	g := &Gossip{
		ctx:        t.Context(),
		port:       7,
		wire:       &wire{advertise: netip.MustParseAddrPort("127.0.0.1:7")},
		joinErrors: map[string]error{},
		cfg:        Config{Log: slog.New(slog.DiscardHandler)},
	}
	for target, want := range map[string]struct{ addresses, silent string }{
		"127.0.0.2":   {"[127.0.0.2:7]", "<nil>"},
		"127.0.0.1:8": {"[127.0.0.1:8]", "<nil>"},
		"127.0.0.1":   {"[]", errSelf.Error()},
		"a:b:c":       {"[]", "want host:port"},
		"no..name":    {"[]", "no such host"},
	} {
		got := fmt.Sprint(g.resolve(target, slog.LevelDebug))
		if got != want.addresses || !strings.Contains(fmt.Sprint(g.joinErrors[target]), want.silent) {
			t.Errorf("%s: %s, want %s; %v", target, got, want, g.joinErrors[target])
		}
	}
}

// A stream that is opened during shutdown is closed.
func TestStreamDuringShutdown(t *testing.T) {
	w := &wire{ctx: ended(t), streams: map[*stream]struct{}{}}
	here, there := net.Pipe()
	if _, err := w.track(here); !errors.Is(err, net.ErrClosed) || len(w.streams) > 0 {
		t.Errorf("it is taken: %v", err)
	}
	if _, err := there.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("it is open: %v", err)
	}
}

func TestTemplates(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1:5":                "10.0.0.1:5",
		`{{ "10.0.0.1" }} `:         "10.0.0.1",
		`{{ "10.0.0.1 10.0.0.2" }}`: "",
		`{{ "10.0.0.1,10.0.0.2" }}`: "",
		"{{ GetNothing }}":          "",
	} {
		if got, err := evaluate(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%s comes to %q, %v; want %q", text, got, err, want)
		}
	}
}
