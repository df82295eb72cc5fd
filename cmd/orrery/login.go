//go:build !wasip1

package main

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

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

// loginTimeout is how long the command waits for the browser.
const loginTimeout = 10 * time.Minute

func loginCommand() *cobra.Command {
	var t connection
	var paste bool
	cmd := t.withClient(&cobra.Command{
		Use:   "login",
		Short: "Log in with the company's account, through a browser",
		Long: "Log in with the company's account, through a browser. The login is saved in a file that only you can\n" +
			"read. Later commands for the same address use it, unless they are given a token.",
		Example: "  export ORRERY_ADDR=https://orrery.example.com\n  orrery login",
		Args:    checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return t.logIn(cmd, c, paste || os.Getenv("SSH_CONNECTION") != "")
	})
	cmd.Flags().BoolVar(
		&paste, "paste", false, "the browser is on another machine: paste the code that it shows (default over SSH)",
	)
	return cmd
}

// logIn gets a token of two halves; see package login.
func (t *connection) logIn(cmd *cobra.Command, c *client.Client, paste bool) error {
	provider, err := c.Provider(cmd.Context())
	if err != nil && orrery.CodeOf(err) != orrery.NotFound { // an older release has no such route
		return err
	}
	if !strings.HasPrefix(provider.URL, "https://") && !strings.HasPrefix(provider.URL, "http://") {
		// Nothing else may be opened.
		return fmt.Errorf("%s has no identity provider: set oidc-issuer there, or use a token", t.cfg.Address)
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
			err := t.adopt(ctx, cmd.OutOrStdout(), login.Join(own, other.code))
			other.result <- err
			if err == nil || paste || orrery.CodeOf(err) != client.Denied { // any program can call the port
				return err
			}
		}
	}
}

// adopt checks a token, and saves it for later commands.
func (t *connection) adopt(ctx context.Context, out io.Writer, token string) error {
	cfg := t.cfg
	cfg.Token = token
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	session, err := c.Session(ctx)
	if orrery.CodeOf(err) == client.Denied {
		return orrery.Errorf(client.Denied, "the code does not belong to this login: run orrery login again")
	} else if err != nil {
		return err
	}
	if err := saveLogin(cfg.Address, savedLogin{Token: token, Until: session.ExpiresAt}); err != nil {
		return fmt.Errorf("save the login: %w", err)
	}
	fmt.Fprintf(out, "Logged in to %s as %s until %s.\n", cfg.Address, session.Name, printer.Time(session.ExpiresAt))
	if os.Getenv("ORRERY_TOKEN") != "" {
		cfg.Notice("ORRERY_TOKEN is set, and takes precedence: unset it to use the login")
	}
	return nil
}

// offeredHalf is a code that may be the other half of the token.
type offeredHalf struct {
	code   string
	result chan error // has room for the answer
}

// offer passes on a code, and returns whether it was accepted.
func offer(ctx context.Context, to chan<- offeredHalf, code string) error {
	half := offeredHalf{code, make(chan error, 1)}
	select {
	case to <- half:
		return <-half.result
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readHalf offers one line of input.
func readHalf(ctx context.Context, in io.Reader, to chan<- offeredHalf) {
	lines := bufio.NewScanner(in)
	lines.Scan()
	_ = offer(ctx, to, url.PathEscape(strings.TrimSpace(lines.Text()))) // the command reports the error
}

// receiveHalves offers the codes with which a browser calls a port on loopback.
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
		last, cancel := context.WithTimeout(ctx, time.Second) // for the browser's answer
		defer cancel()
		_ = server.Shutdown(last)
		_ = server.Close()
	}, nil
}

// openBrowser tries to open an address. If that fails, the user opens it.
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

func logoutCommand() *cobra.Command {
	var t connection
	return t.withClient(&cobra.Command{
		Use:   "logout",
		Short: "End the saved login, on all members",
		Args:  checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, _ *client.Client, _ []string) error {
		cfg := t.cfg
		cfg.Token = savedToken(cfg.Address)
		if cfg.Token == "" {
			fmt.Fprintf(cmd.OutOrStdout(), "Not logged in to %s.\n", cfg.Address)
			return removeLogin(cfg.Address)
		}
		c, err := client.New(cfg)
		if err == nil {
			err = c.LogOut(cmd.Context())
		}
		if err != nil { // the file stays, so that the command can be repeated
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Logged out of %s.\n", cfg.Address)
		return removeLogin(cfg.Address)
	})
}
