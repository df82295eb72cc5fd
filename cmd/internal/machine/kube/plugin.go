package kube

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/program"
)

const (
	pluginTimeout = 20 * time.Second // below answerTimeout, so that the error names the plugin
	pluginPause   = 2 * time.Second  // between its starts: 500 requests that fail together start it once
	renewAhead    = 10 * time.Second // so that credentials do not expire on their way

	pluginGroup = "client.authentication.k8s.io"
)

// execEntry is the key exec of a user.
type execEntry struct {
	APIVersion string   `json:"apiVersion"`
	Command    string   `json:"command"`
	Args       []string `json:"args"`
	Env        []struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	} `json:"env"`
	InstallHint        string `json:"installHint"`
	InteractiveMode    string `json:"interactiveMode"`
	ProvideClusterInfo bool   `json:"provideClusterInfo"`
}

// plugin returns the identity that the user's key exec describes. authority is the cluster's CA, in PEM.
func (k *kubeconfig) plugin(authority []byte) (identity, error) {
	e := k.user.Exec
	switch {
	case e.Command == "":
		return nil, errors.New("exec.command is missing: expected a program")
	case e.APIVersion != pluginGroup+"/v1" && e.APIVersion != pluginGroup+"/v1beta1":
		return nil, fmt.Errorf("exec.apiVersion %q: expected %s/v1 or v1beta1", e.APIVersion, pluginGroup)
	case !slices.Contains([]string{"", "Never", "IfAvailable"}, e.InteractiveMode):
		return nil, fmt.Errorf("exec.interactiveMode %q: an agent has no terminal: expected Never or IfAvailable",
			e.InteractiveMode)
	case e.ProvideClusterInfo && slices.Contains(k.cluster.Extensions, extension{pluginGroup + "/exec"}):
		return nil, fmt.Errorf("the cluster's extension %s/exec is not supported: use exec.args or exec.env", pluginGroup)
	}
	command := program.Command{Name: e.Command, Args: e.Args, Timeout: pluginTimeout}
	if filepath.Base(e.Command) != e.Command {
		command.Name = k.resolve(e.Command)
	}
	for _, variable := range e.Env {
		command.Env = append(command.Env, variable.Name+"="+variable.Value)
	}
	spec := map[string]any{"interactive": false}
	if e.ProvideClusterInfo {
		cluster := k.cluster
		cluster.CAFile, cluster.Extensions = "", nil
		cluster.CAData = base64.StdEncoding.EncodeToString(authority)
		spec["cluster"] = cluster
	}
	info, err := json.Marshal(map[string]any{"apiVersion": e.APIVersion, "kind": "ExecCredential", "spec": spec})
	if err != nil {
		return nil, err
	}
	command.Env = append(command.Env, "KUBERNETES_EXEC_INFO="+string(info))
	return &plugin{command: command, hint: strings.Join(strings.Fields(e.InstallHint), " "), now: time.Now}, nil
}

// plugin is an identity that a program prints. It is kept until it expires or is refused.
type plugin struct {
	command program.Command
	hint    string // how to install it
	now     func() time.Time

	mu     sync.Mutex
	latest *grant // nil before the first request
}

// grant is the result of one start of a plugin, which all waiting requests share.
type grant struct {
	done  chan struct{} // closed when proof and err are set
	proof credentials
	err   error

	// Guarded by the plugin's mutex.
	endedAt time.Time // zero while the plugin runs
	until   time.Time // zero: does not expire
	refused bool
}

func (g *grant) needsRenewal(now time.Time) bool {
	if g.endedAt.IsZero() || now.Sub(g.endedAt) < pluginPause {
		return false
	}
	return g.err != nil || g.refused || (!g.until.IsZero() && g.until.Sub(now) < renewAhead)
}

func (p *plugin) current(ctx context.Context) (credentials, error) {
	p.mu.Lock()
	if p.latest == nil || p.latest.needsRenewal(p.now()) {
		p.latest = &grant{done: make(chan struct{})}
		go p.fill(context.WithoutCancel(ctx), p.latest) // others may wait for it; ends within pluginTimeout
	}
	g := p.latest
	p.mu.Unlock()
	select {
	case <-g.done:
		return g.proof, g.err
	case <-ctx.Done():
		return credentials{}, fmt.Errorf("credential plugin %s: %w", p.command.Name, context.Cause(ctx))
	}
}

func (p *plugin) refused() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latest.refused = true
}

func (p *plugin) fill(ctx context.Context, g *grant) {
	proof, until, err := p.run(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	g.proof = proof
	g.until = until
	g.endedAt = p.now()
	if err != nil {
		g.err = fmt.Errorf("credential plugin %w", err)
	}
	close(g.done)
}

// run returns errors that begin with the plugin's name.
func (p *plugin) run(ctx context.Context) (proof credentials, until time.Time, err error) {
	output, err := p.command.Output(ctx)
	if errors.Is(err, exec.ErrNotFound) && p.hint != "" {
		return proof, until, fmt.Errorf("%w: %s", err, p.hint)
	}
	if err != nil {
		return proof, until, fmt.Errorf("%w: try it as the agent's user", err)
	}
	var printed struct {
		Status struct {
			Token, ClientCertificateData, ClientKeyData string
			ExpirationTimestamp                         time.Time
		}
	}
	err = json.Unmarshal(output, &printed) // its error may quote the output
	status := printed.Status
	proof = credentials{strings.TrimSpace(status.Token), keyPair{status.ClientCertificateData, status.ClientKeyData}}
	if err != nil || proof == (credentials{}) {
		return proof, until, fmt.Errorf("%s printed no credentials: expected only an ExecCredential in JSON", p.command.Name)
	}
	if err := proof.validate(); err != nil {
		return proof, until, fmt.Errorf("%s: %w", p.command.Name, err)
	}
	return proof, status.ExpirationTimestamp, nil
}
