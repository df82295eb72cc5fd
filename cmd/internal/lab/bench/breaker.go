//go:build linux

package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"text/template"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// The built-in faults. Custom commands can add others.
const (
	Kill  = "kill"  // the agent is killed
	Pause = "pause" // the agent is frozen
	Cut   = "cut"   // its network is cut off
	Slow  = "slow"  // its network or processor is slow
)

// A Breaker injects faults into the members of a cluster and heals them. Healing a member that is healthy or only
// partly broken is harmless.
type Breaker interface {
	Faults() []string // the supported faults, sorted
	Break(ctx context.Context, fault, member string) error
	Heal(ctx context.Context, fault, member string) error
	How(fault, member string) (broken, healed string) // describes Break and Heal, as text or commands
}

// loopbackBreaker breaks members of a cluster on this machine.
type loopbackBreaker struct{ cluster *live.Cluster }

func (loopbackBreaker) Faults() []string { return []string{Cut, Kill, Pause, Slow} }

func (b loopbackBreaker) How(fault, member string) (broken, healed string) {
	switch fault {
	case Kill:
		return "kill -9", "restart"
	case Pause:
		return "SIGSTOP", "SIGCONT"
	case Cut:
		return "drop all of its traffic", "restore its links"
	}
	return fmt.Sprintf("delay all of its traffic by %v to %v", lag.Lo, lag.Hi), "restore its links"
}

// lag is the latency of a busy intercontinental link.
var lag = live.Span{Lo: 50 * time.Millisecond, Hi: 250 * time.Millisecond}

func (b loopbackBreaker) Break(_ context.Context, fault, member string) error {
	others := slices.DeleteFunc(b.cluster.Names(), func(name string) bool { return name == member })
	pairs := slices.Concat(live.Pairs([]string{member}, others), live.Pairs(others, []string{member}))
	m := b.cluster.Member(member)
	switch fault {
	case Kill:
		m.Kill()
	case Pause:
		m.Pause()
	case Cut:
		b.cluster.Links.Cut(Cut+member, pairs...)
	case Slow:
		b.cluster.Links.Disturb(Slow+member, live.Noise{Delay: lag}, pairs...)
	}
	return nil
}

func (b loopbackBreaker) Heal(_ context.Context, fault, member string) error {
	switch m := b.cluster.Member(member); {
	case fault == Pause:
		m.Resume()
	case fault != Kill:
		b.cluster.Links.EndFault(fault + member)
	case !m.Up():
		return m.Start()
	}
	return nil
}

// commands breaks members with shell commands.
type commands struct {
	broken map[string]*template.Template // by fault
	heal   *template.Template
}

// templateData holds the fields for command templates.
type templateData struct{ Member, Fault string }

// Commands returns a Breaker that runs shell commands: one for each fault, and heal to undo any of them. The
// commands are templates with {{.Member}} and {{.Fault}}. The error says which one is invalid.
func Commands(broken map[string]string, heal string) (Breaker, error) {
	c := commands{broken: map[string]*template.Template{}}
	if strings.TrimSpace(heal) == "" {
		return nil, check.Invalidf(
			"heal: missing: expected a command that undoes the faults, such as 'docker start {{.Member}}'",
		)
	}
	for name, text := range broken {
		t, err := parseCommand(name, text)
		if err != nil {
			return nil, err
		}
		c.broken[name] = t
	}
	var err error
	c.heal, err = parseCommand("heal", heal)
	return c, err
}

func parseCommand(name, text string) (*template.Template, error) {
	t, err := template.New(name).Option("missingkey=error").Parse(text)
	if err == nil {
		var one, other strings.Builder
		err = errors.Join(t.Execute(&one, templateData{"m1", Kill}), t.Execute(&other, templateData{"m2", Kill}))
		if err == nil && one.String() == other.String() {
			return nil, check.Invalidf("%s %q: expected {{.Member}} in it, because it must depend on the member",
				name, text)
		}
	}
	if err != nil {
		return nil, check.Invalidf("%s %q: %v: expected a command with {{.Member}}", name, text, err)
	}
	return t, nil
}

func (c commands) Faults() []string { return slices.Sorted(maps.Keys(c.broken)) }

func (c commands) How(fault, member string) (broken, healed string) {
	return render(c.broken[fault], fault, member), render(c.heal, fault, member)
}

func render(t *template.Template, fault, member string) string {
	var b strings.Builder
	_ = t.Execute(&b, templateData{member, fault}) // cannot fail: parseCommand has tried it
	return b.String()
}

func (c commands) Break(ctx context.Context, fault, member string) error {
	return run(ctx, "sh", "-c", render(c.broken[fault], fault, member))
}

func (c commands) Heal(ctx context.Context, fault, member string) error {
	return run(ctx, "sh", "-c", render(c.heal, fault, member))
}

// run runs a program in a new session, so that ^C does not interrupt it: a half-injected fault is hard to heal.
func run(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.WaitDelay = time.Second // in case a child keeps its output open
	var output bytes.Buffer
	cmd.Stdout = &output
	cmd.Stderr = &output
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(output.String()))
	}
	return nil
}

// containers breaks the containers of members with the docker command.
type containers struct {
	name     *template.Template
	networks map[string]map[string]network // by disconnected container, then by network name
}

// network is a container's connection to a network, as in docker inspect.
type network struct {
	Aliases    []string
	IPAMConfig *struct{ IPv4Address string }
}

// Containers returns a Breaker for containers. name is a template that maps a member's name to its container's.
func Containers(name string) (Breaker, error) {
	t, err := parseCommand("containers", name)
	return &containers{t, map[string]map[string]network{}}, err
}

func (*containers) Faults() []string { return []string{Cut, Kill, Pause, Slow} }

func (c *containers) How(fault, member string) (broken, healed string) {
	name := render(c.name, fault, member)
	switch fault {
	case Kill:
		return "docker kill " + name, "docker start " + name
	case Pause:
		return "docker pause " + name, "docker unpause " + name
	case Cut:
		return "docker network disconnect … " + name, "docker network connect … " + name
	}
	return "docker update --cpu-quota 5000 " + name, "docker update --cpu-quota -1 " + name
}

func (c *containers) Break(ctx context.Context, fault, member string) error {
	if fault != Cut {
		how, _ := c.How(fault, member)
		return run(ctx, "sh", "-c", how)
	}
	name := render(c.name, fault, member)
	text, err := exec.CommandContext(
		ctx, "docker", "inspect", "--format", "{{json .NetworkSettings.Networks}}", name,
	).Output()
	if err != nil {
		return fmt.Errorf("docker inspect %s: %w", name, err)
	}
	networks := map[string]network{}
	if err := json.Unmarshal(text, &networks); err != nil {
		return fmt.Errorf("docker inspect %s: %w", name, err)
	}
	c.networks[name] = networks
	for _, net := range slices.Sorted(maps.Keys(networks)) {
		if err := run(ctx, "docker", "network", "disconnect", net, name); err != nil {
			return err
		}
	}
	return nil
}

// connectedPhrase is part of docker's error for a container that is in the network already.
const connectedPhrase = "already exists"

func (c *containers) Heal(ctx context.Context, fault, member string) error {
	name := render(c.name, fault, member)
	if fault != Cut {
		_, how := c.How(fault, member)
		return run(ctx, "sh", "-c", how)
	}
	for net, was := range c.networks[name] {
		args := []string{"network", "connect"}
		for _, alias := range was.Aliases {
			args = append(args, "--alias", alias)
		}
		if was.IPAMConfig != nil && was.IPAMConfig.IPv4Address != "" {
			args = append(args, "--ip", was.IPAMConfig.IPv4Address)
		}
		err := run(ctx, "docker", append(args, net, name)...)
		if err != nil && !strings.Contains(err.Error(), connectedPhrase) {
			return err
		}
		delete(c.networks[name], net)
	}
	return nil
}

// validMemberName matches the member names that are safe to put into a command.
var validMemberName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// clusterStatus is a cluster's state, read from the part of the API that Dkron also has.
type clusterStatus struct {
	kind    string          // Orrery or Dkron
	leader  string          // "" if there is none
	servers int             // voting servers, up or not
	alive   map[string]bool // the members that are up; true for servers
	tag     string          // a tag that all of them share, as key=value; "" if there is none
}

func (c *cluster) clusterStatus(ctx context.Context, url string) (s clusterStatus, err error) {
	var members []api.Member
	if err := c.call(ctx, url, "GET", "/v1/members", nil, &members); err != nil {
		return s, err
	}
	var leader api.Member
	if err := c.call(ctx, url, "GET", "/v1/leader", nil, &leader); err != nil {
		return s, fmt.Errorf("no leader: %w", err)
	}
	s = clusterStatus{kind: "Dkron", leader: leader.Name, alive: map[string]bool{}}
	for _, m := range members {
		server := m.Server || m.Tags["server"] == "true"
		if server && m.Status != api.MemberLeft {
			s.servers++
		}
		if m.Status == api.MemberAlive {
			s.alive[m.Name] = server
		}
		if m.Incarnation > 0 {
			s.kind = "Orrery"
		}
	}
	s.tag = commonTag(members)
	return s, nil
}

// commonTag returns a tag that all live members share, or "". Automatic tags do not count.
func commonTag(members []api.Member) string {
	for _, key := range []string{"region", "dc", "role"} {
		values := map[string]bool{}
		for _, m := range members {
			if m.Status == api.MemberAlive {
				values[m.Tags[key]] = true
			}
		}
		for value := range values {
			if len(values) == 1 && value != "" {
				return key + "=" + value
			}
		}
	}
	return ""
}

// up returns the number of servers that are up.
func (s clusterStatus) up() (n int) {
	for _, server := range s.alive {
		if server {
			n++
		}
	}
	return n
}

// check returns an error if the cluster has no leader or no majority.
func (s clusterStatus) check() error {
	switch {
	case s.leader == "":
		return errors.New("the cluster has no leader: expected a healthy cluster")
	case 2*s.up() <= s.servers:
		return fmt.Errorf("%d of %d servers are up, which is not a majority: expected a healthy cluster",
			s.up(), s.servers)
	}
	return nil
}

// canSpare reports whether the cluster keeps working without a member.
func (s clusterStatus) canSpare(name string) bool {
	server, alive := s.alive[name]
	return alive && (!server || 2*(s.up()-1) > s.servers)
}

// victims returns the members that may be broken: the requested ones, or all that can be spared.
func (s clusterStatus) victims(only []string) (names []string, err error) {
	for _, name := range only {
		if _, alive := s.alive[name]; !alive {
			return nil, fmt.Errorf("member %q is not up: expected one of %s",
				name, strings.Join(slices.Sorted(maps.Keys(s.alive)), ", "))
		}
		if !validMemberName.MatchString(name) {
			return nil, fmt.Errorf("member %q: its name cannot be used in a command", name)
		}
		if !s.canSpare(name) {
			return nil, fmt.Errorf("without %s the %d servers have no majority: expected members that can be spared",
				name, s.servers)
		}
	}
	if len(only) > 0 {
		return slices.Sorted(slices.Values(only)), nil
	}
	for name := range s.alive {
		if s.canSpare(name) && validMemberName.MatchString(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("the cluster needs all of its %d servers for a majority: expected three or more",
			s.servers)
	}
	slices.Sort(names)
	return names, nil
}
