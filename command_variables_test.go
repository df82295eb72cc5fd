package orrery

import (
	"slices"
	"testing"
)

func TestOuterVariables(t *testing.T) {
	for name, c := range map[string]struct {
		options []string
		want    []string
	}{
		"all forms":               {[]string{"command", `$JAVA_HOME/bin/java "${B}" ${A:-x} ${#C} $(ls $D)`}, []string{"A", "B", "C", "D", "JAVA_HOME"}},
		"quoted or escaped":       {[]string{"command", `awk '{print $NF}' \$A $$B`}, nil},
		"without a shell":         {[]string{"command", "echo $A", "shell", "false"}, nil},
		"in another language":     {[]string{"command", "print($A)", "shell", "/usr/bin/python3"}, nil},
		"in an inner shell":       {[]string{"command", `sudo sh -c 'echo $A'`, "shell", "false"}, []string{"A"}},
		"set by the command":      {[]string{"command", "A=1;export B=2\n  for C in 1; do read -r D; done; echo $A$B$C$D$E"}, []string{"E"}},
		"used before it is set":   {[]string{"command", "A=$A/bin; echo $B; B=1"}, []string{"A", "B"}},
		"set by env":              {[]string{"command", "echo $A", "env", "A=1,B=$C"}, nil},
		"extended by env":         {[]string{"env", "CLASSPATH=/lib:$CLASSPATH"}, []string{"CLASSPATH"}},
		"after a file is sourced": {[]string{"command", "echo $A; . /etc/profile; echo $B"}, []string{"A"}},
		"in and after a comment":  {[]string{"command", "# don't use $A\necho $B"}, []string{"B"}},
		"ours, and the shell's":   {[]string{"command", "echo $ORRERY_DATE $RANDOM $PWD $1 $? $customer"}, nil},
	} {
		j := shellJobWith(c.options...)
		if j.Params = (Params{"customer": {}}); !slices.Equal(j.OuterVariables(), c.want) {
			t.Errorf("%s: got %q, want %q", name, j.OuterVariables(), c.want)
		}
	}
}
