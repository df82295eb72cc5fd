package job

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestOuterVariables(t *testing.T) {
	for name, c := range map[string]struct {
		options []string
		want    []string
	}{
		"all forms": {
			[]string{"command", `$JAVA_HOME/bin/java "${B}" ${A:-x} ${#C} $(ls $D)`},
			[]string{"A", "B", "C", "D", "JAVA_HOME"},
		},
		"quoted or escaped":   {[]string{"command", `awk '{print $NF}' \$A $$B`}, nil},
		"without a shell":     {[]string{"command", "echo $A", "shell", "false"}, nil},
		"in another language": {[]string{"command", "print($A)", "shell", "/usr/bin/python3"}, nil},
		"in an inner shell":   {[]string{"command", `sudo sh -c 'echo $A'`, "shell", "false"}, []string{"A"}},
		"set by the command": {
			[]string{"command", "A=1;export B=2\n  for C in 1; do read -r D; done; echo $A$B$C$D$E"}, []string{"E"},
		},
		"used before it is set":   {[]string{"command", "A=$A/bin; echo $B; B=1"}, []string{"A", "B"}},
		"set by env":              {[]string{"command", "echo $A", "env", "A=1,B=$C"}, nil},
		"extended by env":         {[]string{"env", "CLASSPATH=/lib:$CLASSPATH"}, []string{"CLASSPATH"}},
		"after a file is sourced": {[]string{"command", "echo $A; . /etc/profile; echo $B"}, []string{"A"}},
		"in and after a comment":  {[]string{"command", "# don't use $A\necho $B"}, []string{"B"}},
		"ours, and the shell's":   {[]string{"command", "echo $ORRERY_DATE $RANDOM $PWD $1 $? $customer"}, nil},
	} {
		j := shellJobWith(c.options...)
		j.Params = Params{"customer": {}}
		if !slices.Equal(j.OuterVariables(), c.want) {
			t.Errorf("%s: got %q, want %q", name, j.OuterVariables(), c.want)
		}
	}
}

// All invalid options are reported together, but not a missing one whose name may be misspelled.
func TestEachWrongOptionIsNamed(t *testing.T) {
	for want, config := range map[string]map[string]string{
		"mem_limit, timeout": {"command": "date", "mem_limit": "lots", "timeout": "soon"},
		"timeout, command":   {"timeout": "soon"},
		`"comand", timeout`:  {"comand": "date", "timeout": "soon"},
		"":                   {"command": "date"},
	} {
		var named []string
		for _, err := range (Job{Executor: option.ExecutorShell, ExecutorConfig: config}).OptionProblems() {
			text := strings.TrimPrefix(err.Error(), "executor_config: ")
			named = append(named, text[:strings.IndexAny(text, " :")])
		}
		if got := strings.Join(named, ", "); got != want {
			t.Errorf("%v: wrong are %s, want %s", config, got, want)
		}
	}
}

// Dkron's documentation of its grpc executor shows a job with the executor http.
func TestGRPCJobAsDkronShowsIt(t *testing.T) {
	j := Job{
		Executor: "http",
		ExecutorConfig: map[string]string{
			"url":        "127.0.0.1:9000/test.TestService/Test",
			"body":       `{"key": "value"}`,
			"timeout":    "30",
			"expectCode": "0",
		},
	}
	err := j.CheckOptions()
	if err == nil ||
		!strings.Contains(err.Error(), "executor: the url names a gRPC method, which http cannot call: expected grpc") {
		t.Error(err)
	}
	j.Executor = "grpc"
	if j.CheckOptions() != nil {
		t.Error(j.CheckOptions())
	}
}

func TestOptionWarnings(t *testing.T) {
	for _, test := range []struct {
		job  Job
		want string // a part of the only one; "": none
	}{
		{Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "date", "env": "A=1,B=2"}}, ""},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "cp a b > /dev/null 2>&1"}},
			"executor_config: command: runs in /bin/sh because it contains >",
		},
		{Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "cp a b > c", "shell": "false"}}, ""},
		{
			Job{
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "source venv/bin/activate && python x.py"},
			},
			"command: runs in /bin/sh, which may not support source; write shell: /bin/bash",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "#!/bin/bash\ndate\nid"}},
			"which ignores its #! line; write shell: script",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "rsync -a logs/* host:/b"}},
			"command: rsync gets logs/* unexpanded; write shell: true",
		},
		{Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "find . -name *.log"}}, ""},
		{
			Job{
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "date", "env": "LABELS=team=a,stage=b"},
			},
			`env: the value of "LABELS" ends at the comma before "stage"`,
		},
		{
			Job{
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "date", "env": "URL=mongodb://a:1,b:2/x?y=z"},
			},
			"",
		},
		{
			Job{
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "date", "env": `{"LABELS":"team=a,stage=b"}`},
			},
			"",
		},
		{
			Job{
				Executor: "http",
				ExecutorConfig: map[string]string{
					"url":     "http://localhost",
					"headers": "Accept: text/plain, Authorization: Bearer x",
				},
			},
			`headers: "Authorization" is part of the value of "Accept"`,
		},
		{
			Job{
				Executor:       "http",
				ExecutorConfig: map[string]string{"url": "http://localhost", "headers": "Accept: text/plain, */*"},
			},
			"",
		},
		{
			Job{
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "'hostname && whoami'", "shell": "true"},
			},
			"command: the quotes make the whole text the program's name",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "rm\u00a0-r /var/tmp/a"}},
			"command: contains U+00A0",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "tar \u2013czf a /etc"}},
			"command: contains U+2013",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "\uff44\uff41\uff54\uff45"}},
			"command: contains U+FF44",
		},
		{
			Job{
				Executor: "shell",
				ExecutorConfig: map[string]string{
					"command": "echo 'termin\u00e9\u00a0! a \u2013 b \uff21\u3000\uff22'",
				},
			},
			"",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "echo \u201ca\u201d"}},
			"as a quotation mark; write",
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "date", "env": "A=1 B=2"}},
			`env: "B" is part of the value of "A"`,
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "date", "env": "A=1;B=2"}},
			`env: "B" is part of the value of "A"`,
		},
		{
			Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "date", "allowed_exitcodes": "0, 199"}},
			"allowed_exitcodes is ignored",
		},
		{
			Job{
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "date", "allowed_exitcodes": "0", "project": "x"},
			},
			"",
		},
		{
			Job{
				Executor:       "http",
				ExecutorConfig: map[string]string{"url": "http://localhost", "body": "x", "method": "post"},
			},
			"",
		},
		{
			Job{
				Executor:       "http",
				ExecutorConfig: map[string]string{"url": "http://localhost", "expectBody": "/success/"},
			},
			"write success if they are only delimiters",
		},
		{
			Job{
				Executor: "rabbitmq",
				ExecutorConfig: map[string]string{
					"url":             "amqp://a",
					"queue.name":      "x",
					"queue.create":    "true",
					"queue.exclusive": "true",
				},
			},
			"executor_config: queue.exclusive: the queue and its message are deleted when the attempt ends",
		},
		{
			Job{
				Executor:   "plugin",
				Processors: map[string]map[string]string{"files": {"type": "files", "forward": "true"}},
			},
			"",
		},
		{
			Job{Executor: "plugin", Processors: map[string]map[string]string{"slack": nil, "log": nil}},
			`processors: "slack" is not built in: it only works on members with a plugin of that name`,
		},
	} {
		got := test.job.OptionWarnings()
		if (test.want == "" && len(got) > 0) ||
			(test.want != "" && (len(got) != 1 || !strings.Contains(got[0], test.want))) {
			t.Errorf("%v: got %q, want %q", test.job.ExecutorConfig, got, test.want)
		}
		if err := test.job.CheckOptions(); err != nil {
			t.Errorf("%v: %v", test.job.ExecutorConfig, err)
		}
	}
}

// A command for another interpreter gets a warning, also with shell: true. The shell that a
// warning suggests is accepted and ends the warning.
func TestCommandsForAnotherInterpreter(t *testing.T) {
	for _, c := range []struct{ command, shell, want string }{
		{"touch dump.$$.sql", "", "because it contains $$"},
		{"grep \bword file", "true", `control character '\b'`},
		{"sed s/\r// file", "true", `control character '\r'`},
		{"date\r\nuptime\r\n", "true", ""},

		{"#!/usr/bin/env python3\nprint(1)", "", "write shell: script"},
		{"#!/usr/bin/env python3\nprint(1)", "true", "write shell: script"},
		{"#!/usr/bin/env bash\ndate", "true", "write shell: script"},
		{"#!/bin/bash\ndate", "true", "write shell: script"},
		{"#!/bin/bash -e\ndate", "true", "write shell: script"},
		{"#!/usr/bin/perl\nprint 1", "", "write shell: script"},
		{"#!/bin/sh\ndate", "true", ""},
		{"#!/bin/bash -e\ndate", "/bin/bash", "the options in its #! line are ignored"},
		{"#!/bin/bash -e\nset -o pipefail", "script", ""},
		{"print 1", "/usr/bin/perl", "perl does not run a script that follows -c"},

		{"set -euo pipefail\ndate", "", "may not support pipefail; write shell: /bin/bash"},
		{"set -euo pipefail; date", "true", "may not support pipefail; write shell: /bin/bash"},
		{"set -o pipefail", "/bin/sh", ""},
		{"cd /srv && source env && run", "true", "may not support source"},
		{"if [[ -f a ]]; then run; fi", "true", "may not support [["},
		{"backup &> log", "true", "may not support &>"},
		{"diff <(ls a) <(ls b)", "true", "may not support <("},
		{"cp a{,.bak}", "", "its {,.bak} is plain text; write shell: /bin/bash"},
		{"rsync source target 2>&1", "true", ""},
		{"bash -c 'set -o pipefail; a &> b'", "true", ""},
		{"bash <<'END'\nsource a\nEND", "true", ""},
	} {
		j := Job{
			Executor:       option.ExecutorShell,
			ExecutorConfig: map[string]string{"command": c.command, "shell": c.shell},
		}
		got := strings.Join(j.OptionWarnings(), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%q with shell %q: warns %q, want %q", c.command, c.shell, got, c.want)
		}
		if _, cure, ok := strings.Cut(got, "write shell: "); ok {
			j.ExecutorConfig["shell"], _, _ = strings.Cut(cure, " ")
			if err, again := j.CheckOptions(), j.OptionWarnings(); err != nil || again != nil {
				t.Errorf("%q with shell: %s: %v, %q", c.command, cure, err, again)
			}
		}
	}
}

// Variables in the syntax of a shell or another tool either work, or get a warning or an error.
func TestVariablesAsPeopleWriteThem(t *testing.T) {
	const asText = "is passed as plain text"
	for text, c := range map[string]struct {
		want          []option.Pair
		warns, refuse string
	}{
		`DB_PASS="zwei drei"`: {want: []option.Pair{{Name: "DB_PASS", Value: "zwei drei"}}},
		"export A=b\nexport B='c d'": {
			want: []option.Pair{{Name: "A", Value: "b"}, {Name: "B", Value: "c d"}},
		},
		`OPTS="a,b=c",B='d,E=f', C=g`: {
			want: []option.Pair{{Name: "OPTS", Value: "a,b=c"}, {Name: "B", Value: "d,E=f"}, {Name: "C", Value: "g"}},
		},
		`A="b # c"`:              {want: []option.Pair{{Name: "A", Value: "b # c"}}},
		`{"A": "\"b\\\"\" # c"}`: {want: []option.Pair{{Name: "A", Value: `"b\"" # c`}}},
		"A=gcpsecret://p/x,B=k8s-secret://n/x": {
			want: []option.Pair{{Name: "A", Value: "gcpsecret://p/x"}, {Name: "B", Value: "k8s-secret://n/x"}},
		},
		"A=secret://db": {want: []option.Pair{{Name: "A", Value: "secret://db"}}},

		`A="a\"b"`:            {warns: "includes its quotes"},
		"A=“b”":               {warns: "includes its quotes"},
		"A=b # c":             {warns: "includes the #"},
		"set A=b":             {warns: `the name "set A" contains a space`},
		"A=secrets://db":      {warns: asText},
		"A=secret:db":         {warns: asText},
		"A=${{ secrets.DB }}": {warns: asText},
		`A={{Secret "db"}}`:   {warns: asText},

		"A=user:secret://db@host": {refuse: "env: A: "},
		"A=Secret://db":           {refuse: "env: A: "},
	} {
		j := Job{Executor: option.ExecutorShell, ExecutorConfig: map[string]string{"command": "env", "env": text}}
		err := j.CheckOptions()
		if (err != nil) != (c.refuse != "") || (err != nil && !strings.Contains(err.Error(), c.refuse)) {
			t.Errorf("%s: %v, want %q", text, err, c.refuse)
		}
		got := strings.Join(j.OptionWarnings(), "\n")
		if !strings.Contains(got, c.warns) || (c.warns == "" && got != "") {
			t.Errorf("%s: warns %q, want %q", text, got, c.warns)
		}
		if got := readShell(map[string]string{"env": text}).Variables("env"); c.want != nil &&
			!slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", text, got, c.want)
		}
	}
}

func shellJobWith(options ...string) Job {
	j := Job{
		Name:           "a",
		Schedule:       "@daily",
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"command": "env"},
	}
	for pair := range slices.Chunk(options, 2) {
		j.ExecutorConfig[pair[0]] = pair[1]
	}
	return j
}

func readShell(values map[string]string) *option.Values {
	set, _ := option.OfExecutor(option.ExecutorShell)
	return set.Read(values)
}
