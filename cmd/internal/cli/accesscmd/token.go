package accesscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// TokenCommand returns `orrery token` with its subcommands.
func TokenCommand() *cobra.Command {
	return command.Group(
		"token",
		"Create, list and delete API tokens",
		tokenCreateCommand(),
		tokenListCommand(),
		tokenDeleteCommand(),
		tokenExchangeCommand(),
	)
}

func tokenCreateCommand() *cobra.Command {
	var request api.TokenRequest
	var scopes []string
	var file string
	var stdin, offline bool
	var token string
	cmd := connect.WithClient(&cobra.Command{
		Use:   "create NAME",
		Short: "Create an API token",
		Long: "Create an API token. It is printed to stdout, once; only its hash is stored.\n\n" +
			"With --role, the token is stored in the cluster, has that role in one scope, and works on all members.\n\n" +
			"With --file or --offline, the token is for the members' configuration instead: add the line with its hash\n" +
			"on each member. Such a token needs no running cluster, never expires, and has its role in all scopes.\n\n" +
			"A token with the role worker only admits remote workers. The workers get the token's tags, and run only\n" +
			"the jobs of its scope that name one of these tags. They stay admitted after the token expires.",
		Example: "  orrery token create ci --role write --scope shop --expires 90d\n" +
			"  orrery token create berlin --role worker --scope shop --tag site=berlin --expires 7d\n" +
			"  orrery token create root --role admin --file /etc/orrery/tokens",
		Args: command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		request.Hash = auth.HashOf(token)
		request.Name = names[0]
		request.Scope = strings.Join(scopes, ",")
		created, err := c.CreateToken(cmd.Context(), request)
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), token)
		if created.Role == api.RoleWorker {
			printWorkerSteps(cmd.ErrOrStderr(), created, c.Address())
			return nil
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "the token is shown only once; it has the role %s in scope %s until %s\n",
			created.Role, created.Scope, created.ExpiresAt.Format(time.DateOnly))
		return nil
	})
	inCluster := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		switch worker := request.Role == api.RoleWorker; {
		case worker && (file != "" || offline):
			return exit.Usagef("--role worker cannot be combined with --file or --offline: " +
				"only a token that is stored in the cluster can admit remote workers")
		case worker && len(request.Tags) == 0:
			return exit.Usagef(
				"--role worker needs a --tag, such as --tag site=berlin: " +
					"the token's workers run only the jobs that name one of its tags",
			)
		case !worker && len(request.Tags) > 0:
			return exit.Usagef("--tag needs --role worker")
		case !worker && request.ForgetAfter != 0:
			return exit.Usagef("--forget-after needs --role worker")
		}
		token = auth.NewToken()
		if stdin {
			data, err := filearg.ReadText(cmd.InOrStdin(), "-", maxImportedToken)
			if err != nil {
				return err
			}
			if token = strings.TrimSpace(string(data)); len(token) < minImportedToken {
				return exit.Usagef(
					"--stdin: %d characters: expected a token of at least %d", len(token), minImportedToken,
				)
			}
		}
		const flag = "--role"
		roles := strings.Split(request.Role, ",")
		switch {
		case request.Role == "":
			return exit.Usagef("--role is required, such as --role read; add --offline or --file for a token of the configuration")
		case file == "" && !offline:
			return inCluster(cmd, names)
		case len(scopes) > 0:
			return exit.Usagef("--scope cannot be combined with --file or --offline: " +
				"a token in the members' configuration has its role in all scopes")
		}
		if request.Expires != 0 {
			return exit.Usagef(
				"--expires needs --role, and cannot be combined with --file or --offline: " +
					"tokens in the members' configuration do not expire",
			)
		}
		if request.Role == "" && !cmd.Flags().Changed("scope") {
			roles = []string{"read"}
		}
		return printTokenLine(cmd, names[0], flag, strings.Join(roles, "+"), token, file)
	}
	f := cmd.Flags()
	f.StringVar(
		&request.Role,
		"role",
		"",
		"read, run, write or admin, each including those before it; or ping, proxy or worker",
	)
	command.CompleteFlag(cmd, "role", "read", "run", "write", "admin", "ping", "proxy", "worker")
	f.Var((*tagsFlag)(&request.Tags), "tag", "with --role worker: a tag to give to the workers; repeatable")
	f.Var((*timeflag.Duration)(&request.ForgetAfter), "forget-after",
		"with --role worker: remove its workers once they have been away for this long")
	f.StringSliceVar(
		&scopes, "scope", nil, "an existing `scope`, or '*' for all (default: your scope, if you administer only one)",
	)
	f.Var((*timeflag.Duration)(&request.Expires), "expires", "how long a token of the cluster is valid, at most a year")
	f.Lookup("expires").DefValue = "90d"
	f.StringVar(
		&file, "file", "", "create a token of the configuration, and append its line to this file, for api-token-file",
	)
	f.BoolVar(&offline, "offline", false, "create a token of the configuration, and print its line to stderr")
	f.BoolVar(&stdin, "stdin", false, "read an existing token from stdin, such as the ping key of another service")
	return cmd
}

// tagsFlag is the value of --tag, which collects name=value pairs. It rejects a repeated name, for which pflag's map
// would silently keep only the last value.
type tagsFlag map[string]string

func (*tagsFlag) Type() string     { return "name=value" }
func (t *tagsFlag) String() string { return api.JoinTags(*t) }

func (t *tagsFlag) Set(text string) error {
	if *t == nil {
		*t = tagsFlag{}
	}
	for tag := range strings.SplitSeq(text, ",") {
		name, value, ok := strings.Cut(tag, "=")
		if _, twice := (*t)[name]; !ok || twice {
			return errors.New("expected name=value, such as site=berlin, and each name once")
		}
		(*t)[name] = value
	}
	return nil
}

// printWorkerSteps prints how to set up a remote worker with the new token t, and which jobs the worker will get.
// address is the URL of the API at which the token was created.
func printWorkerSteps(w io.Writer, t api.Token, address string) {
	connect := "https://ADDRESS-OF-THE-API"
	if u, err := url.Parse(address); err == nil && u.Scheme == "https" {
		// Leave out the URL's user and password: the password would be the admin's own token.
		connect = "https://" + u.Host + u.EscapedPath()
	}
	jobs := "jobs of scope " + t.Scope
	if t.Scope == access.AllScopes {
		jobs = "jobs of any scope"
	}
	fmt.Fprintf(w, "the token is shown only once; it admits remote workers until %s\n"+
		"on each worker, save it as /etc/orrery/token, put this in orrery.yml, and start the agent:\n\n"+
		"connect: %s\nconnect-token-file: /etc/orrery/token\n\n"+
		"for a private CA, add connect-ca-file\n"+
		"the workers run only the %s that name one of these tags: %s\n",
		t.ExpiresAt.Format(time.DateOnly), connect, jobs, api.JoinTags(t.Tags))
}

// The limits for the length of a token that --stdin imports, in bytes. The token must be too long to guess, but the
// ping keys of Healthchecks, with 22 characters, must pass.
const minImportedToken, maxImportedToken = 20, 1 << 10

var tokenName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// printTokenLine prints a token that members accept through their configuration. It also prints the configuration line
// with the token's hash, or appends that line to file if file is not empty. flag names the flag from which roles came,
// for error messages.
func printTokenLine(cmd *cobra.Command, name, flag, roles, token, file string) error {
	if !tokenName.MatchString(name) {
		return exit.Usagef(
			"name %q: expected 1 to 64 letters, digits, '_', '-' and '.'; it appears in the audit log", name,
		)
	}
	line := auth.TokenLine(name, roles, token)
	if _, err := auth.ParseToken(line); err != nil {
		if flag == "--scope" {
			err = fmt.Errorf("%w; to create a token for a team's scope, add --role", err)
		}
		return exit.Usagef("%s: %w", flag, err)
	}
	if file != "" {
		if err := appendLine(file, line); err != nil {
			return fmt.Errorf("--file: %w", err)
		}
		fmt.Fprintln(cmd.OutOrStdout(), token)
		fmt.Fprintf(cmd.ErrOrStderr(), "the token is shown only once; for members to accept it, "+
			"configure api-token-file: %s\n",
			file)
		return nil
	}
	fmt.Fprintln(cmd.OutOrStdout(), token)
	fmt.Fprintf(cmd.ErrOrStderr(), "the token above is shown only once; give it to clients as ORRERY_TOKEN\n"+
		"on each member, add this to orrery.yml (or only the hash line to the api-token-file), "+
		"and run orrery reload:\n\napi-token:\n  - %s\n",
		line)
	return nil
}

// appendLine adds a line to a file, which it creates if needed. Hashes of tokens are not secret, so the
// umask decides who can read it.
func appendLine(path, line string) error {
	if before, _ := os.ReadFile(path); len(before) > 0 && before[len(before)-1] != '\n' {
		// The last line has no line ending. An error from reading is ignored: the file may be new, and OpenFile reports
		// one that cannot be written.
		line = "\n" + line
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

func tokenListCommand() *cobra.Command {
	var scope string
	list := func(c *client.Client, ctx context.Context) ([]api.Token, error) { return c.Tokens(ctx, scope) }
	cmd := verbs.List(
		"list",
		"List the cluster's tokens and logins, and when they were last used",
		false,
		list,
		func(all []api.Token) printer.Table {
			t := printer.Table{
				Columns: []string{
					"ID", "NAME", "SCOPE", "ROLE", "BY", "EXPIRES", "LAST USED", "TAGS", "WORKERS", "FORGET AFTER",
				},
			}
			for _, token := range all {
				t.Add(
					token.ID,
					token.Name,
					output.OrDash(token.Scope),
					cmp.Or(token.Role, "login"),
					token.By,
					token.ExpiresAt,
					cmp.Or(token.LastUsed, "never"),
					output.OrDash(api.JoinTags(token.Tags)),
					output.OrDash(len(token.Workers)),
					output.DurationCell(token.ForgetAfter),
				)
			}
			return t.WithoutEmpty("TAGS", "WORKERS", "FORGET AFTER")
		},
	)
	cmd.Flags().StringVar(&scope, "scope", "", "list only the tokens of this scope")
	return cmd
}

func tokenDeleteCommand() *cobra.Command {
	var by, scope string
	cmd := connect.WithClient(&cobra.Command{
		Use:   "delete NAME | ID | --by PERSON",
		Short: "Delete a token or login, or all of a person's tokens and logins",
		Long: "Revoke a token or login that is stored in the cluster. For a token in the configuration, remove its line\n" +
			"and reload. Remote workers that a token has admitted stay until `orrery member delete`.",
		Example: "  orrery token delete ci --scope shop\n  orrery token delete --by anna@example.com",
		Args:    command.CheckArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: complete.FirstName(func(ctx context.Context, c *client.Client) ([]string, error) {
			all, err := c.Tokens(ctx, scope)
			return output.FormatEach(all, func(t api.Token) string { return t.Name }), err
		}),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		if (by == "") == (len(given) == 0) || (by != "" && scope != "") {
			return exit.Usagef("expected either the name or id of a token, or --by without a name and without --scope")
		}
		if by != "" {
			revoked, err := c.RevokeTokensBy(cmd.Context(), by)
			if revoked.LoginsLeft > 0 {
				return check.Errorf(client.Denied, "tokens deleted: %d, but %s",
					len(revoked.IDs), access.DescribeLoginLeft(by))
			}
			return output.PrintOnSuccess(cmd, err, fmt.Sprintf("tokens and logins deleted: %d", len(revoked.IDs)))
		}
		all, err := c.Tokens(cmd.Context(), scope)
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(t api.Token) bool { return t.Name != given[0] && t.ID != given[0] })
		switch len(all) {
		case 0:
			return check.Errorf(check.NotFound, "no token %q: see orrery token list", given[0])
		case 1:
			return output.PrintOnSuccess(cmd, c.RevokeToken(cmd.Context(), all[0].ID), "deleted "+all[0].Name)
		}
		return exit.Usagef("%d tokens match %q: add --scope, or give the id from orrery token list", len(all), given[0])
	})
	cmd.Flags().StringVar(
		&by, "by", "", "delete the logins of this person, and all tokens that the person has created under any name",
	)
	cmd.Flags().StringVar(&scope, "scope", "", "scope of the token, if several scopes have a token of that name")
	return cmd
}

func tokenExchangeCommand() *cobra.Command {
	to := &connect.Flags{ExchangesIDToken: true}
	return to.WithClient(&cobra.Command{
		Use:   "exchange",
		Short: "Print a 15-minute API token for a CI pipeline",
		Long: "Exchange a CI system's ID token for a 15-minute API token, and print the API token for programs such as\n" +
			"curl. A scope must list the pipeline. Set ORRERY_ID_TOKEN to the ID token, or to `github` to request one\n" +
			"from GitHub Actions. Other orrery commands make this exchange automatically.",
		Example: "  token=$(orrery token exchange)",
		Args:    command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		source, err := connect.IDTokens(to.Config.Address)
		if source == nil {
			return cmp.Or(err, exit.Usagef("ORRERY_ID_TOKEN is not set: expected an ID token, or github"))
		}
		exchanged, err := c.Exchange(cmd.Context(), source)
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), exchanged.Token)
		fmt.Fprintf(cmd.ErrOrStderr(), "the token acts as %s, and is valid until %s\n",
			exchanged.Name, exchanged.ExpiresAt.Format(time.RFC3339))
		return nil
	})
}
