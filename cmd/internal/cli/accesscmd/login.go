package accesscmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/savedlogin"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// loginTimeout is how long the command waits for the browser.
const loginTimeout = 10 * time.Minute

// LoginCommand returns `orrery login`, which obtains a token through a browser and saves it for later commands.
func LoginCommand() *cobra.Command {
	var to connect.Flags
	var paste bool
	cmd := to.WithClient(&cobra.Command{
		Use:   "login",
		Short: "Log in with single sign-on, through a browser",
		Long: "Log in with single sign-on, through a browser. The login is saved in a file that only you can read. Later\n" +
			"commands for the same address use the login, unless they are given a token.",
		Example: "  export ORRERY_ADDR=https://orrery.example.com\n  orrery login",
		Args:    command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if err := to.CheckSecure(); err != nil {
			return err
		}
		return logIn(cmd, c, to.Config, paste || os.Getenv("SSH_CONNECTION") != "")
	})
	cmd.Flags().BoolVar(
		&paste, "paste", false, "paste a code from a browser on another machine (default over SSH)",
	)
	return cmd
}

// logIn obtains a token through the browser, and saves it. The token has two halves. This process creates one half, and
// puts only a challenge derived from it into the URL of the login page. Once the user has logged in there, the browser
// delivers the other half to a port on loopback, or with paste the user copies it. See package login.
func logIn(cmd *cobra.Command, c *client.Client, cfg client.Config, paste bool) error {
	provider, err := c.Provider(cmd.Context())
	if err != nil {
		return err
	}
	if !strings.HasPrefix(provider.URL, "https://") && !strings.HasPrefix(provider.URL, "http://") {
		// The URL is handed to the system's opener, so it must be a web address, and not a file or a program.
		return fmt.Errorf("%s has no identity provider: set oidc-issuer there, or use a token", cfg.Address)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), loginTimeout)
	defer cancel()
	own, halves := login.NewHalf(), make(chan offeredHalf)
	query := url.Values{"challenge": {login.Challenge(own)}}
	if !paste {
		port, stop, err := receiveHalves(ctx, halves)
		if err != nil {
			return fmt.Errorf("%w; try --paste", err)
		}
		defer stop()
		query.Set("port", strconv.Itoa(port))
	}
	page := provider.URL + "#/login?" + query.Encode()
	fmt.Fprintf(cmd.ErrOrStderr(), "To log in with %s, open\n\n  %s\n\n", provider.Name, page)
	if paste {
		fmt.Fprint(cmd.ErrOrStderr(), "Then paste the code here: ")
		go readHalf(ctx, cmd.InOrStdin(), halves)
	} else {
		openBrowser(page)
	}
	for {
		select {
		case <-ctx.Done():
			return errors.New("not logged in: the browser has not answered; if it is on another machine, use --paste")
		case other := <-halves:
			err := checkAndSaveLogin(ctx, cfg, cmd.OutOrStdout(), login.Join(own, other.code))
			other.result <- err
			if err == nil || paste || check.CodeOf(err) != client.Denied {
				// Only a wrong code on the port keeps the loop waiting: any local program can call the port, and must
				// not be able to abort the login.
				return err
			}
		}
	}
}

// checkAndSaveLogin verifies that the cluster accepts token, and saves the token for later commands.
func checkAndSaveLogin(ctx context.Context, cfg client.Config, out io.Writer, token string) error {
	cfg.Token = token
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	session, err := c.Session(ctx)
	if check.CodeOf(err) == client.Denied {
		return check.Errorf(client.Denied, "the code does not belong to this login: run orrery login again")
	} else if err != nil {
		return err
	}
	if err := savedlogin.Save(cfg.Address, savedlogin.Login{Token: token, Until: session.ExpiresAt}); err != nil {
		return fmt.Errorf("save the login: %w", err)
	}
	fmt.Fprintf(out, "Logged in to %s as %s until %s.\n", cfg.Address, session.Name, printer.Time(session.ExpiresAt))
	if os.Getenv("ORRERY_TOKEN") != "" {
		cfg.Notice("ORRERY_TOKEN is set, and takes precedence: unset it to use the login")
	}
	return nil
}

// offeredHalf is a code from the browser or the user, which may be the second half of the login token.
type offeredHalf struct {
	code   string
	result chan error // receives nil if the login succeeds with the code; buffered
}

// offer sends a code to the loop in [logIn], and waits for the result, which is nil if the login has succeeded.
func offer(ctx context.Context, to chan<- offeredHalf, code string) error {
	half := offeredHalf{code, make(chan error, 1)}
	select {
	case to <- half:
		return <-half.result
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readHalf reads the code that the user pastes, and offers it to [logIn].
func readHalf(ctx context.Context, in io.Reader, to chan<- offeredHalf) {
	lines := bufio.NewScanner(in)
	lines.Scan()
	_ = offer(ctx, to, url.PathEscape(strings.TrimSpace(lines.Text()))) // logIn reports the error
}

// receiveHalves starts an HTTP server on a free port on loopback, and offers to [logIn] each code that a browser sends
// there. stop shuts the server down.
func receiveHalves(ctx context.Context, to chan<- offeredHalf) (port int, stop func(), err error) {
	l, err := network.System().Listen(ctx, "127.0.0.1:0")
	if err != nil {
		return 0, nil, err
	}
	server := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if code := r.URL.Query().Get("code"); code == "" {
				w.WriteHeader(http.StatusNoContent) // the browser asks for an icon
			} else if err := offer(r.Context(), to, url.PathEscape(code)); err != nil {
				http.Error(w, "Not logged in: "+err.Error(), http.StatusBadRequest)
			} else {
				fmt.Fprintln(w, "You are logged in. Close this tab, and return to the terminal.")
			}
		}),
	}
	go func() { _ = server.Serve(l) }()
	return l.Addr().(*net.TCPAddr).Port, func() {
		last, cancel := context.WithTimeout(ctx, time.Second) // time to finish the response to the browser
		defer cancel()
		_ = server.Shutdown(last)
		_ = server.Close()
	}, nil
}

// openBrowser tries to open a URL in the user's browser. It ignores failures, because the URL is also printed.
func openBrowser(address string) {
	program := []string{"xdg-open"}
	switch chosen := os.Getenv("BROWSER"); {
	case chosen != "":
		program = []string{chosen}
	case runtime.GOOS == "darwin":
		program = []string{"open"}
	case runtime.GOOS == "windows":
		program = []string{"rundll32", "url.dll,FileProtocolHandler"}
	}
	if browser := exec.Command(program[0], append(program[1:], address)...); browser.Start() == nil {
		go func() { _ = browser.Wait() }()
	}
}

// LogoutCommand returns `orrery logout`, which revokes the saved login and then deletes its file.
func LogoutCommand() *cobra.Command {
	var to connect.Flags
	return to.WithClient(&cobra.Command{
		Use:   "logout",
		Short: "Revoke the saved login on all members",
		Args:  command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, _ *client.Client, _ []string) error {
		cfg := to.Config
		cfg.Token = savedlogin.Token(cfg.Address)
		if cfg.Token == "" {
			fmt.Fprintf(cmd.OutOrStdout(), "Not logged in to %s.\n", cfg.Address)
			return savedlogin.Remove(cfg.Address)
		}
		c, err := client.New(cfg)
		if err == nil {
			err = c.LogOut(cmd.Context())
		}
		if err != nil { // keep the saved login, so that the user can try again
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Logged out of %s.\n", cfg.Address)
		return savedlogin.Remove(cfg.Address)
	})
}

// WhoamiCommand returns `orrery whoami`, which shows the caller's name and roles.
func WhoamiCommand() *cobra.Command {
	return verbs.List(
		"whoami",
		"Show your identity and your roles",
		false,
		(*client.Client).Session,
		func(s api.Session) printer.Table {
			t := printer.Table{Columns: []string{"NAME", s.Name}, NoTruncate: true}
			if s.Person != "" {
				t.Add("PERSON", s.Person)
			}
			t.Add("WAY IN", output.OrDash(s.Way))
			if !s.ExpiresAt.IsZero() {
				t.Add("EXPIRES", s.ExpiresAt)
			}
			if len(s.Roles) == 0 {
				t.Add("ROLE", "none: no scope names your groups or your address")
			}
			for _, g := range s.Roles {
				text := g.Role + " in " + g.Scope
				if g.Group != "" {
					text += ", through " + g.Group
				}
				t.Add("ROLE", text)
			}
			return t
		},
	)
}
