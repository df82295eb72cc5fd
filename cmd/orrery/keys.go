//go:build !wasip1

package main

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/trust"
)

// keyBytes is the key size for AES-256.
const keyBytes = 32

func keygenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen",
		Short: "Generate a cluster secret",
		Long: "Print a random value for the configuration key `encrypt`. All members of a cluster need the same one.\n" +
			"If you save it for `encrypt-file`, the agent's user must be able to read the file.",
		Example: "  (umask 077; orrery keygen > encrypt)\n" +
			"  orrery keygen | sudo install -o orrery -g orrery -m 600 /dev/stdin /etc/orrery/encrypt",
		Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			key := make([]byte, keyBytes)
			rand.Read(key)
			fmt.Fprintln(cmd.OutOrStdout(), base64.StdEncoding.EncodeToString(key))
			return nil
		},
	}
}

func tokenCommand() *cobra.Command {
	return group("token", "Create API tokens", tokenCreateCommand())
}

var tokenName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

func tokenCreateCommand() *cobra.Command {
	var asked []string
	var file string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create an API token",
		Long: "Create an API token. The token is printed to stdout and stored nowhere. The members need a line with\n" +
			"its hash in their configuration; that line goes to stderr, or is appended to --file.",
		Args: checkArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, names []string) error {
			if !tokenName.MatchString(names[0]) {
				return usagef("name %q: expected 1 to 64 letters, digits, '_', '-' and '.'; it appears in the audit log", names[0])
			}
			token := "orrery_" + rand.Text() + rand.Text()
			line := httpapi.TokenLine(names[0], strings.Join(asked, "+"), token)
			if _, err := httpapi.ParseToken(line); err != nil {
				return usagef("--scope: %w", err)
			}
			if file != "" {
				if err := appendLine(file, line); err != nil {
					return fmt.Errorf("--file: %w", err)
				}
				fmt.Fprintln(cmd.OutOrStdout(), token)
				fmt.Fprintf(cmd.ErrOrStderr(), "the token is shown only once; members accept it with api-token-file: %s\n", file)
				return nil
			}
			fmt.Fprintln(cmd.OutOrStdout(), token)
			fmt.Fprintf(cmd.ErrOrStderr(), "the token above is shown only once; give it to clients as ORRERY_TOKEN\n"+
				"on each member, add this to orrery.yml, or the line to api-token-file, and reload:\n\napi-token:\n  - %s\n",
				line)
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&asked, "scope", []string{"read"}, "permissions: read, run (includes read), write (includes run) or admin (everything)")
	cmd.Flags().StringVar(&file, "file", "", "append the token's hash to this file, for api-token-file")
	return cmd
}

// appendLine adds a line to a file, which it creates if needed. Hashes of tokens are not secret, so the
// umask decides who can read it.
func appendLine(path, line string) error {
	if before, _ := os.ReadFile(path); len(before) > 0 && before[len(before)-1] != '\n' { // opening reports errors
		line = "\n" + line
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

func tlsCommand() *cobra.Command {
	return group("tls", "Create your own CA and member certificates", tlsCACommand(), tlsCertCommand())
}

func tlsCACommand() *cobra.Command {
	return certCommand(&cobra.Command{
		Use:   "ca",
		Short: "Create a certificate authority",
		Long: "Create a certificate authority: ca.pem and ca-key.pem. Give ca.pem to every member, and keep\n" +
			"ca-key.pem away from all of them.",
		Args: checkArgs(cobra.NoArgs),
	}, 3650, func(dir string, valid time.Duration, _ []string) (cert, key string, err error) {
		return trust.WriteCA(dir, valid)
	})
}

func tlsCertCommand() *cobra.Command {
	var ca string
	var hosts []string
	cmd := certCommand(&cobra.Command{
		Use:   "cert MEMBER",
		Short: "Issue a member's certificate",
		Long: "Issue a member's certificate: MEMBER.pem for tls-cert-file and MEMBER-key.pem for tls-key-file. Only\n" +
			"its owner can read the key, so chown it to the agent's user.",
		Args: checkArgs(cobra.ExactArgs(1)),
	}, 365, func(dir string, valid time.Duration, names []string) (cert, key string, err error) {
		return trust.WriteCert(ca, dir, trust.Certificate{Member: names[0], Hosts: hosts, Valid: valid})
	})
	cmd.Flags().StringVar(&ca, "ca", ".", "folder that contains ca.pem and ca-key.pem")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "host name or IP address of the member's API; repeatable")
	return cmd
}

// certCommand makes a command write a certificate and its key, and print their paths.
func certCommand(cmd *cobra.Command, days int, write func(dir string, valid time.Duration, names []string) (cert, key string, err error)) *cobra.Command {
	var dir string
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if days < 1 {
			return usagef("--days %d: expected at least 1", days)
		}
		cert, key, err := write(dir, time.Duration(days)*24*time.Hour, names)
		if err != nil {
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s\n%s\n", cert, key)
		return nil
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "folder to write to")
	cmd.Flags().IntVar(&days, "days", days, "validity in days")
	return cmd
}
