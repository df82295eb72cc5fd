package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/savedlogin"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Flags holds the flags that select a member's API and the credentials for it. The zero value is ready to use.
type Flags struct {
	Config client.Config

	// Public marks a command whose route needs no token, such as the health check. No saved login or ID token is used,
	// and the certificate of the local agent is not verified.
	Public bool

	// ExchangesIDToken marks a command that exchanges a CI system's ID token for an API token itself, so the client
	// must not do that automatically.
	ExchangesIDToken bool

	// PlainHTTP allows a token to be sent to another machine without TLS.
	PlainHTTP bool

	// ReadOnly asks the member to refuse all writes, whatever the token permits.
	ReadOnly bool
}

// WithClient adds the connection flags to cmd, makes cmd call run with a client, and returns cmd. If cmd has the
// --scope of [AddScopeFlag], the client is limited to that scope.
func WithClient(
	cmd *cobra.Command, run func(cmd *cobra.Command, c *client.Client, args []string) error,
) *cobra.Command {
	return new(Flags).WithClient(cmd, run)
}

// WithClient is like the function [WithClient], for a command that sets or reads the fields of its [Flags].
//
// While run executes, a terminal shows times in the cluster's zone. If run fails, its error gains advice where there is
// any: a similar name for a typo, or how to connect.
func (to *Flags) WithClient(
	cmd *cobra.Command, run func(cmd *cobra.Command, c *client.Client, args []string) error,
) *cobra.Command {
	to.AddTo(cmd)
	to.Config.Latest = true
	// For another spelling, such as `orrery run` for `orrery job run`, RunE receives a different command. Suggestions
	// for typos need the original, whose group says what kind of name the argument is.
	meant := cmd
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		to.Config.Notice = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), text) }
		scope, err := chosenScope(cmd)
		if err != nil {
			return err
		}
		c, err := to.Dial(cmd)
		if err != nil {
			return WithHint(err)
		}
		defer timeflag.ShowClusterTimes(cmd, c)()
		lookup.WarnOfUnknownScope(cmd, c, scope)
		c = c.Within(scope)
		err = run(cmd, c, args)
		return WithHint(lookup.SuggestName(cmd.Context(), meant, c, args, err))
	}
	return cmd
}

// WithHint adds advice to an error which says that no agent was found or that a token is missing. It returns other
// errors, and nil, unchanged.
func WithHint(err error) error {
	switch {
	case errors.Is(err, client.ErrNoAgent):
		return fmt.Errorf("%w: start one, or set --addr", err)
	case errors.Is(err, client.ErrNoToken) && os.Getenv("CI") != "":
		return fmt.Errorf("%w: set ORRERY_TOKEN or, if a scope lists this CI pipeline, ORRERY_ID_TOKEN", err)
	case errors.Is(err, client.ErrNoToken):
		return fmt.Errorf("%w: run orrery login, or set ORRERY_TOKEN or --token. "+
			"A member without api-token has one in the file admin-token of its data-dir, which sudo orrery finds there", err)
	}
	return err
}

// AddTo adds the connection flags to cmd, and binds them to the receiver. It is for a command that calls [Flags.Dial]
// itself.
func (to *Flags) AddTo(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&to.Config.Address, "addr", "", "URL of an agent's API (default: ORRERY_ADDR, or the local agent)")
	f.StringVar(
		&to.Config.Token,
		"token",
		"",
		"API token; prefer the variable, because other users can see flags (default: ORRERY_TOKEN)",
	)
	f.StringVar(&to.Config.CAFile, "ca-file", "", "CA certificates to trust (default: ORRERY_CA_FILE, or the system's)")
	f.BoolVar(&to.Config.SkipVerify, "insecure-skip-verify", false, "skip TLS verification (insecure)")
	f.BoolVar(&to.PlainHTTP, "plain-http", false, "send a token to another machine without TLS (default: ORRERY_PLAIN_HTTP)")
	f.DurationVar(&to.Config.Patience, "patience", 10*time.Second, "how long to retry while the cluster is unavailable")
	f.BoolVar(&to.ReadOnly, "read-only", false, "set by orrery mcp")
	_ = f.MarkHidden("read-only")
}

// SetDefaultPatience changes the default of --patience, the time for which requests are retried while the cluster is
// unavailable. cmd must already have the connection flags.
func (to *Flags) SetDefaultPatience(cmd *cobra.Command, patience time.Duration) {
	to.Config.Patience = patience
	cmd.Flags().Lookup("patience").DefValue = patience.String()
}

// DialFromFlags returns a client for the parsed connection flags and the --scope of cmd. It is for shell completion,
// which has the command but not its [Flags]. The client does not wait for an unavailable cluster.
func DialFromFlags(cmd *cobra.Command) (*client.Client, error) {
	var to Flags
	f := cmd.Flags()
	to.Config.Address, _ = f.GetString("addr")
	to.Config.Token, _ = f.GetString("token")
	to.Config.CAFile, _ = f.GetString("ca-file")
	to.Config.SkipVerify, _ = f.GetBool("insecure-skip-verify")
	to.PlainHTTP, _ = f.GetBool("plain-http")
	c, err := to.Dial(cmd)
	if err != nil {
		return nil, err
	}
	scope, _ := chosenScope(cmd)
	return c.Within(scope), nil
}

// Dial returns a client for the running command cmd, and fills the empty fields of Config on the way. It contacts the
// member only if it has to exchange an ID token.
//
// The address comes from --addr, else from ORRERY_ADDR, else from the local agent; see [WithLocalAgent]. The
// credentials come from --token, else from ORRERY_TOKEN, else from ORRERY_ID_TOKEN, else from the saved login for that
// address, else from the local agent.
func (to *Flags) Dial(cmd *cobra.Command) (*client.Client, error) {
	variable := func(name string) string { return text.Unquoted(os.Getenv(name)) }
	to.Config.Address = cmp.Or(to.Config.Address, variable("ORRERY_ADDR"))
	// text.Unquoted also removes the line end of a token file from Windows.
	to.Config.Token = cmp.Or(text.Unquoted(to.Config.Token), variable("ORRERY_TOKEN"))
	to.Config.CAFile = cmp.Or(to.Config.CAFile, variable("ORRERY_CA_FILE"))
	var local client.Config
	if to.Config.Address == "" {
		local = findLocalAgent(cmd.Context())
		to.Config.Address = local.Address
		to.Config.Socket = local.Socket
		if to.Public {
			// A health check must pass even if the local agent's certificate has expired. No token is sent over the
			// unverified connection.
			to.Config.SkipVerify = true
			to.Config.Token = ""
		} else if to.Config.CAFile == "" {
			to.Config.CAFile = local.CAFile
			to.Config.ServerName = local.ServerName
		}
	}
	if to.Config.Token == "" && !to.Public && !to.ExchangesIDToken {
		var err error
		to.Config.IDTokens, err = IDTokens(to.Config.Address)
		if err != nil {
			return nil, err
		} else if to.Config.IDTokens == nil {
			to.Config.Token = cmp.Or(savedlogin.Token(to.Config.Address), localToken(cmd.Context(), to.Config.Address))
		}
	}
	allowed, _ := option.ParseSwitch(variable("ORRERY_PLAIN_HTTP"))
	to.PlainHTTP = to.PlainHTTP || allowed || local.Address != ""
	if to.Public && to.CheckSecure() != nil {
		to.Config.Token = "" // the route needs none
	}
	if to.Config.Token != "" || to.Config.IDTokens != nil || to.ExchangesIDToken {
		if err := to.CheckSecure(); err != nil {
			return nil, err
		}
	}
	to.Config.Header = http.Header{"User-Agent": {"orrery/" + cmd.Root().Version}}
	if to.ReadOnly {
		// Only `orrery mcp` sets ReadOnly. It runs many commands in one process, each with a new client, so their
		// connections must not stay open.
		to.Config.Header.Set("X-Orrery-Read-Only", "true")
		to.Config.Header.Set("Connection", "close")
	}
	return client.New(to.Config)
}

// CheckSecure refuses an address to which a token would cross the network in plain text. Call it after [Flags.Dial].
func (to *Flags) CheckSecure() error {
	address := to.Config.Address
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" || to.PlainHTTP { // the client reports an invalid address
		return nil
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); ip.Unmap().IsLoopback() || ip.IsUnspecified() || strings.EqualFold(u.Hostname(), "localhost") {
		return nil
	}
	return exit.Usagef("anyone on the way to http://%s could read your token: use https://, "+
		"or set --plain-http or ORRERY_PLAIN_HTTP=true if you trust that network", u.Host)
}

type localAgentKey struct{}

// WithLocalAgent returns the context in which client commands must run. If the user names no address or no token, a command
// calls find to learn how to reach the agent on this machine. The program supplies find, because that function reads the
// agent's configuration, which belongs to a higher layer than this package.
func WithLocalAgent(ctx context.Context, find func() client.Config) context.Context {
	return context.WithValue(ctx, localAgentKey{}, find)
}

// localToken returns the admin token of the agent on this machine, if the address is that agent's.
func localToken(ctx context.Context, address string) string {
	if local := findLocalAgent(ctx); local.Address == strings.TrimSuffix(address, "/") || local.Address == "http://"+address {
		return local.Token
	}
	return ""
}

func findLocalAgent(ctx context.Context) client.Config {
	find, ok := ctx.Value(localAgentKey{}).(func() client.Config)
	if !ok {
		panic("connect: the command runs in a context without WithLocalAgent")
	}
	return find()
}

// IDTokens returns the source of the OpenID Connect ID tokens with which a CI pipeline proves its identity, or nil if
// ORRERY_ID_TOKEN is not set. The variable holds either a token, or the word "github" to request tokens from GitHub
// Actions. address is the URL of the API, and the default audience of requested tokens.
func IDTokens(address string) (client.IDTokens, error) {
	switch token, runner := text.Unquoted(os.Getenv("ORRERY_ID_TOKEN")), os.Getenv("ACTIONS_ID_TOKEN_REQUEST_URL"); {
	case token == "":
		return nil, nil
	case token != "github":
		return func(context.Context) (string, error) { return token, nil }, nil
	case runner == "":
		return nil, exit.Usagef("ORRERY_ID_TOKEN is github, but the runner offers no ID token: give the workflow's job the permission id-token: write")
	default:
		audience := cmp.Or(os.Getenv("ORRERY_AUDIENCE"), strings.TrimRight(address, "/"))
		return client.FromGitHub(runner, os.Getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN"), audience), nil
	}
}
