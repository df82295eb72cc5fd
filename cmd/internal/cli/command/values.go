package command

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// Values is the value of a repeatable flag that collects name=value pairs. A name alone takes its value from the
// environment variable of that name, which keeps secrets out of the command line. Unlike in pflag's maps, commas and
// quotes are part of the value.
type Values map[string]string

// AddValuesFlag adds the repeatable flag -p, --param to cmd, and returns the map that parsing the flags will fill. The
// flag's help begins with the text what.
func AddValuesFlag(cmd *cobra.Command, what string) Values {
	values := Values{}
	cmd.Flags().VarP(
		values, "param", "p", what+"; a name alone takes the environment variable of that name; repeatable",
	)
	return values
}

// String returns "", so that the help shows no default.
func (v Values) String() string { return "" }

// Type returns the placeholder that the help shows after the flag.
func (v Values) Type() string { return "name=value" }

// Set adds one pair. It fails if the name is empty, already has another value, or stands alone and is not an
// environment variable.
func (v Values) Set(text string) error {
	name, value, given := strings.Cut(text, "=")
	if !given {
		value, given = os.LookupEnv(name)
	}
	if before, twice := v[name]; twice && before != value {
		// Repeating the same value is allowed, because shell completion parses the flags twice.
		return fmt.Errorf("%s is given twice", name)
	}
	if !given || name == "" {
		return errors.New("expected name=value, or the name of an environment variable")
	}
	v[name] = value
	return nil
}
