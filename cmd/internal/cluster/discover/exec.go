package discover

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/program"
)

// execQuery runs a program that prints addresses.
type execQuery struct{ command program.Command }

func parseExec(command string) (Query, error) {
	words, err := shellquote.Split(command)
	switch {
	case err != nil:
		return nil, errors.New("exec= has an open quote, or ends in a backslash: expected words as in a shell")
	case len(words) == 0 || words[0] == "":
		return nil, errors.New("exec= is empty: expected a program that prints the servers' IP addresses")
	case len(words) == 1 && strings.Contains(words[0], " "):
		return nil, errors.New("exec= is quoted as a whole: expected exec=PROGRAM ARGUMENT…")
	case strings.Contains(words[0], "=") || slices.Contains(words, "|") || slices.Contains(words, "&&"):
		return nil, errors.New("exec= starts no shell: for pipes and variables, use a script or exec=sh -c '…'")
	}
	return execQuery{program.Command{Name: words[0], Args: words[1:], Timeout: timeout}}, nil
}

func (q execQuery) String() string { return "exec=" + q.command.Name }

// Find neither resolves nor quotes a word that is not an address: a wrong program may print a secret.
func (q execQuery) Find(ctx context.Context, port uint16) (found Found, err error) {
	output, err := q.command.Output(ctx)
	if err != nil {
		return found, fmt.Errorf("%w: try it as the agent's user; it must print the servers' IP addresses", err)
	}
	for i, word := range strings.FieldsFunc(string(output), isSeparator) {
		address, ok := parseAddress(strings.Trim(word, `"`), port) // jq quotes its strings
		if !ok {
			found.Skipped = append(found.Skipped, fmt.Errorf("word %d of the output: expected IP or IP:PORT", i+1))
			continue
		}
		found.Addresses = append(found.Addresses, address)
	}
	if len(found.Addresses) == 0 {
		return Found{}, fmt.Errorf("%s printed no address: expected IP or IP:PORT, between spaces or line ends",
			q.command.Name)
	}
	return found, nil
}

// parseAddress reads an IP address with or without a port.
func parseAddress(word string, port uint16) (address netip.AddrPort, ok bool) {
	ip, _ := netip.ParseAddr(strings.Trim(word, "[]"))
	if whole, err := netip.ParseAddrPort(word); err == nil {
		ip, port = whole.Addr(), whole.Port()
	}
	return netip.AddrPortFrom(ip.Unmap(), port), ip.IsValid() && !ip.IsUnspecified() && port != 0
}
