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

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// The built-in faults. Custom commands can add others.
const (
	Kill  = "kill"  // the agent is killed
	Pause = "pause" // the agent is frozen
	Cut   = "cut"   // its network is cut off
	Slow  = "slow"  // its network or processor is slow
)

// Breaker breaks members of a cluster and heals them. Healing a member that is not or only partially
// broken is harmless.
type Breaker interface {
	Faults() []string // supported ones, sorted
	Break(ctx context.Context, fault, member string) error
	Heal(ctx context.Context, fault, member string) error
	How(fault, member string) (broken, healed string) // described in words or as commands
}

// onLoopback breaks members of a cluster on this machine.
type onLoopback struct{ cluster *live.Cluster }

func (onLoopback) Faults() []string { return []string{Cut, Kill, Pause, Slow} }

func (b onLoopback) How(fault, member string) (broken, healed string) {
	switch fault {
	case Kill:
		return "kill -9", "started again"
	case Pause:
		return "SIGSTOP", "SIGCONT"
	case Cut:
		return "no frame passes from or to it", "its links are mended"
	}
	return fmt.Sprintf("each frame from or to it takes %v to %v", lag.Lo, lag.Hi), "its links are mended"
}

// lag is the latency of a busy intercontinental link.
var lag = live.Span{Lo: 50 * time.Millisecond, Hi: 250 * time.Millisecond}

func (b onLoopback) Break(_ context.Context, fault, member string) error {
	others := slices.DeleteFunc(b.cluster.Names(), func(name string) bool { return name == member })
	pairs := slices.Concat(live.Pairs([]string{member}, others), live.Pairs(others, []string{member}))
	switch m := b.cluster.Member(member); fault {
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

func (b onLoopback) Heal(_ context.Context, fault, member string) error {
	switch m := b.cluster.Member(member); {
	case fault == Pause:
		m.Resume()
	case fault != Kill:
		b.cluster.Links.Mend(fault + member)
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

// about has the fields for templates of commands.
type about struct{ Member, Fault string }

// Commands returns a Breaker that runs shell commands: one for each fault, and heal to undo any of them. The
// commands are templates with {{.Member}} and {{.Fault}}. The error says which one is invalid.
func Commands(broken map[string]string, heal string) (Breaker, error) {
	c := commands{broken: map[string]*template.Template{}}
	if strings.TrimSpace(heal) == "" {
		return nil, orrery.Invalidf("heal: missing: expected a command that undoes the faults, such as 'docker start {{.Member}}'")
	}
	for name, text := range broken {
		t, err := commandOf(name, text)
		if err != nil {
			return nil, err
		}
		c.broken[name] = t
	}
	var err error
	c.heal, err = commandOf("heal", heal)
	return c, err
}

func commandOf(name, text string) (*template.Template, error) {
	t, err := template.New(name).Option("missingkey=error").Parse(text)
	if err == nil {
		var one, other strings.Builder
		err = errors.Join(t.Execute(&one, about{"m1", Kill}), t.Execute(&other, about{"m2", Kill}))
		if err == nil && one.String() == other.String() {
			return nil, orrery.Invalidf("%s %q: expected {{.Member}} in it, because it must depend on the member", name, text)
		}
	}
	if err != nil {
		return nil, orrery.Invalidf("%s %q: %v: expected a command with {{.Member}}", name, text, err)
	}
	return t, nil
}

func (c commands) Faults() []string { return slices.Sorted(maps.Keys(c.broken)) }

func (c commands) How(fault, member string) (broken, healed string) {
	return filled(c.broken[fault], fault, member), filled(c.heal, fault, member)
}

func filled(t *template.Template, fault, member string) string {
	var b strings.Builder
	_ = t.Execute(&b, about{member, fault}) // cannot fail: commandOf has tried it
	return b.String()
}

func (c commands) Break(ctx context.Context, fault, member string) error {
	return run(ctx, "sh", "-c", filled(c.broken[fault], fault, member))
}

func (c commands) Heal(ctx context.Context, fault, member string) error {
	return run(ctx, "sh", "-c", filled(c.heal, fault, member))
}

// run runs a program that ^C does not interrupt, since a half-finished fault is hard to heal.
func run(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.WaitDelay = time.Second // in case a child keeps its output open
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(said.String()))
	}
	return nil
}

// containers breaks the containers of members with the docker command.
type containers struct {
	name     *template.Template
	networks map[string]map[string]network // by disconnected container and name of the network
}

// network is a container's connection to a network, as in docker inspect.
type network struct {
	Aliases    []string
	IPAMConfig *struct{ IPv4Address string }
}

// Containers returns a Breaker for containers. name is a template that turns a member's name into that of its
// container.
func Containers(name string) (Breaker, error) {
	t, err := commandOf("containers", name)
	return &containers{t, map[string]map[string]network{}}, err
}

func (*containers) Faults() []string { return []string{Cut, Kill, Pause, Slow} }

func (c *containers) How(fault, member string) (broken, healed string) {
	name := filled(c.name, fault, member)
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
	name := filled(c.name, fault, member)
	text, err := exec.CommandContext(ctx, "docker", "inspect", "--format", "{{json .NetworkSettings.Networks}}", name).Output()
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

func (c *containers) Heal(ctx context.Context, fault, member string) error {
	name := filled(c.name, fault, member)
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
		if err := run(ctx, "docker", append(args, net, name)...); err != nil && !strings.Contains(err.Error(), "already exists") {
			return err
		}
		delete(c.networks[name], net)
	}
	return nil
}

// nameOfMember matches valid names of members. Others are never put into a command.
var nameOfMember = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// standing is the state of a cluster, as shown by the part of the API that Dkron has too.
type standing struct {
	kind    string          // Orrery or Dkron
	leader  string          // "": none
	servers int             // voting servers, up or not
	alive   map[string]bool // members that are up, and whether they are servers
	tag     string          // a tag shared by all of them, as key=value; "": none
}

func (c *cluster) standing(ctx context.Context, url string) (s standing, err error) {
	var members []api.Member
	if err := c.ask(ctx, url, "GET", "/v1/members", nil, &members); err != nil {
		return s, err
	}
	var leader api.Member
	if err := c.ask(ctx, url, "GET", "/v1/leader", nil, &leader); err != nil {
		return s, fmt.Errorf("nobody leads: %w", err)
	}
	s = standing{kind: "Dkron", leader: leader.Name, alive: map[string]bool{}}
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
	s.tag = inCommon(members)
	return s, nil
}

// inCommon returns a tag that all living members share, or "". Tags that every member has
// automatically do not count.
func inCommon(members []api.Member) string {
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
func (s standing) up() (n int) {
	for _, server := range s.alive {
		if server {
			n++
		}
	}
	return n
}

// check returns an error if the cluster has no leader or no majority.
func (s standing) check() error {
	switch {
	case s.leader == "":
		return errors.New("the cluster has no leader: expected a healthy cluster")
	case 2*s.up() <= s.servers:
		return fmt.Errorf("%d of %d servers are up, which is not a majority: expected a healthy cluster", s.up(), s.servers)
	}
	return nil
}

// spares reports whether the cluster keeps working without a member.
func (s standing) spares(name string) bool {
	server, alive := s.alive[name]
	return alive && (!server || 2*(s.up()-1) > s.servers)
}

// victims returns the members that may be broken: the requested ones, or all that can be spared.
func (s standing) victims(only []string) (names []string, err error) {
	for _, name := range only {
		if _, alive := s.alive[name]; !alive {
			return nil, fmt.Errorf("member %q: expected some of those that are up: %s", name, strings.Join(slices.Sorted(maps.Keys(s.alive)), ", "))
		}
		if !nameOfMember.MatchString(name) {
			return nil, fmt.Errorf("member %q: its name cannot be used in a command", name)
		}
		if !s.spares(name) {
			return nil, fmt.Errorf("without %s no majority of the %d servers is up: expected members that can be spared", name, s.servers)
		}
	}
	if len(only) > 0 {
		return slices.Sorted(slices.Values(only)), nil
	}
	for name := range s.alive {
		if s.spares(name) && nameOfMember.MatchString(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("the cluster needs all of its %d servers for a majority: expected three or more", s.servers)
	}
	slices.Sort(names)
	return names, nil
}
