package clustercmd

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
)

// keyBytes is the key size for AES-256.
const keyBytes = 32

// KeygenCommand returns `orrery keygen`, which prints a random cluster secret.
func KeygenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen",
		Short: "Generate a cluster secret",
		Long: "Print a random value for the configuration key `encrypt`. All members of a cluster need the same value.\n" +
			"If you save it for `encrypt-file`, the agent's user must be able to read the file.",
		Example: "  (umask 077; orrery keygen > encrypt)\n" +
			"  orrery keygen | sudo install -o orrery -g orrery -m 600 /dev/stdin /etc/orrery/encrypt",
		Args: command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			key := make([]byte, keyBytes)
			rand.Read(key)
			fmt.Fprintln(cmd.OutOrStdout(), base64.StdEncoding.EncodeToString(key))
			return nil
		},
	}
}

// TLSCommand returns `orrery tls`, whose subcommands write a CA or a member's certificate to files.
func TLSCommand() *cobra.Command {
	return command.Group("tls", "Create your own CA and member certificates", tlsCACommand(), tlsCertCommand())
}

func tlsCACommand() *cobra.Command {
	return certCommand(&cobra.Command{
		Use:   "ca",
		Short: "Create a certificate authority",
		Long: "Create a certificate authority: ca.pem and ca-key.pem. Give ca.pem to every member, and keep\n" +
			"ca-key.pem away from all of them.",
		Args: command.CheckArgs(cobra.NoArgs),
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
		Long: "Issue a member's certificate: MEMBER.pem for tls-cert-file and MEMBER-key.pem for tls-key-file. The\n" +
			"key file is readable only by its owner, so chown it to the agent's user.",
		Args: command.CheckArgs(cobra.ExactArgs(1)),
	}, 365, func(dir string, valid time.Duration, names []string) (cert, key string, err error) {
		return trust.WriteCert(ca, dir, trust.Certificate{Member: names[0], Hosts: hosts, Valid: valid})
	})
	cmd.Flags().StringVar(&ca, "ca", ".", "folder that contains ca.pem and ca-key.pem")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "host name or IP address of the member's API; repeatable")
	return cmd
}

// certCommand adds --dir and --days to cmd, and makes cmd call write and print the paths of the certificate and its
// key. days is the default validity.
func certCommand(
	cmd *cobra.Command,
	days int,
	write func(dir string, valid time.Duration, names []string) (cert, key string, err error),
) *cobra.Command {
	var dir string
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if days < 1 {
			return exit.Usagef("--days %d: expected at least 1", days)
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
