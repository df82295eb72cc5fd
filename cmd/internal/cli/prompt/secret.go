package prompt

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// ReadSecret reads a secret from file, or from stdin if file is "-". On a terminal it prompts for the "value of" name,
// and does not echo the input. A value of one line loses its line ending. A value that is empty, too long or not UTF-8
// is a usage error.
func ReadSecret(cmd *cobra.Command, name, file string) (string, error) {
	from := cmd.InOrStdin()
	terminal := printer.Terminal(from)
	switch {
	case file != "-":
		f, err := os.Open(file)
		if err != nil {
			return "", err
		}
		defer f.Close()
		from = f
	case terminal != nil:
		fmt.Fprintf(cmd.ErrOrStderr(), "value of %s: ", name)
		typed, err := term.ReadPassword(int(terminal.Fd()))
		fmt.Fprintln(cmd.ErrOrStderr())
		from = strings.NewReader(string(typed))
		if err != nil {
			return "", err
		}
	}
	data, err := io.ReadAll(io.LimitReader(from, 2*option.MaxSecret+8))
	if err != nil {
		return "", err
	}
	value, err := stripBOM(data)
	if err != nil {
		return "", exit.Usagef("the value of %s: %w", name, err)
	}
	if line := strings.TrimSuffix(value, "\n"); !strings.Contains(line, "\n") {
		value = strings.TrimSuffix(line, "\r") // the \r of a Windows line ending, which even $(cat FILE) keeps
	}
	switch {
	case value == "":
		return "", exit.Usagef("the value of %s is empty", name)
	case len(value) > option.MaxSecret:
		return "", exit.Usagef(
			"the value of %s is longer than %d bytes, the maximum for a secret", name, option.MaxSecret,
		)
	case !utf8.ValidString(value):
		return "", exit.Usagef(
			"the value of %s is not UTF-8 text: encode it, for example with base64, and let the job decode it",
			name,
		)
	}
	return value, nil
}

// stripBOM strips the byte-order mark that Windows editors and shells add, and converts UTF-16. It changes
// nothing else.
func stripBOM(data []byte) (string, error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		data, err := text.Decode(data)
		return string(data), err
	}
	return strings.TrimPrefix(string(data), "\ufeff"), nil
}
