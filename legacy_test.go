package orrery

import (
	"maps"
	"reflect"
	"slices"
	"testing"
)

func shellJobWith(options ...string) Job {
	j := Job{Name: "a", Schedule: "@daily", Executor: ExecutorShell, ExecutorConfig: map[string]string{"command": "env"}}
	for pair := range slices.Chunk(options, 2) {
		j.ExecutorConfig[pair[0]] = pair[1]
	}
	return j
}

// The pairs are what 48d6b2b passes to the command.
func TestLegacyVariables(t *testing.T) {
	for env, c := range map[string]struct {
		want    []Pair
		differs bool
	}{
		`A="x"`:                   {[]Pair{{"A", `"x"`}}, true},
		`B='y',A=1`:               {[]Pair{{"B", `'y'`}, {"A", "1"}}, true},
		`A="x,B=y"`:               {[]Pair{{"A", `"x`}, {"B", `y"`}}, true},
		"A=\"x\"\nB=2":            {[]Pair{{"A", `"x"`}, {"B", "2"}}, true},
		`["A=\"x\""]`:             {[]Pair{{"A", `"x"`}}, true},
		`export A=1`:              {[]Pair{{"export A", "1"}}, true},
		`A=1,export B=2`:          {[]Pair{{"A", "1,export B=2"}}, true},
		`A="{{secret "s"}}",B=''`: {[]Pair{{"A", `"{{secret "s"}}"`}, {"B", "''"}}, true},
		`{"A": "\"x\""}`:          {[]Pair{{"A", `"x"`}}, false},
		`A=say "x",B=exported`:    {[]Pair{{"A", `say "x"`}, {"B", "exported"}}, false},
	} {
		j := shellJobWith("env", env)
		if j.Translated().ExecutorConfig["env"] != env || (j.LegacyChanges() != nil) != c.differs {
			t.Errorf("%s: without legacy it becomes %v; changes: %v", env, j.Translated().ExecutorConfig, j.LegacyChanges())
		}
		j.Legacy = true
		translated := j.Translated()
		for _, syntax := range []variableSyntax{shellVariables, literalVariables} {
			if got, err := syntax.parse(translated.ExecutorConfig["env"]); err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%s: got %q, %v; want %q", env, got, err, c.want)
			}
		}
		if j.ExecutorConfig["env"] != env || !reflect.DeepEqual(translated.Translated(), translated) {
			t.Errorf("%s: the job was modified, or is translated twice", env)
		}
	}
}

func TestLegacyCommandsAndSyslog(t *testing.T) {
	for command, want := range map[string]string{"echo $$": "false", "echo a$$$b": "false", "echo $$ > f": "", "echo $$HOME": "", "echo '$$'": "", "echo": ""} {
		j := shellJobWith("command", command)
		if j.Legacy = true; j.Translated().ExecutorConfig["shell"] != want {
			t.Errorf("%s: %v, want shell %q", command, j.Translated().ExecutorConfig, want)
		}
	}
	for address, want := range map[string]string{"tcp://logs": "octets", "tcp://[::1]:514": "octets", "tcp://logs:5140": "", "udp://logs": "", "": ""} {
		j := Job{Legacy: true, Processors: map[string]map[string]string{ProcessorSyslog: {"address": address}}}
		if got := j.Translated().Processors[ProcessorSyslog]["framing"]; got != want || len(j.Processors[ProcessorSyslog]) != 1 {
			t.Errorf("%s: framing %q, want %q", address, got, want)
		}
	}
}

func TestLegacyJobsHaveNoParameters(t *testing.T) {
	for _, j := range []Job{
		{Executor: ExecutorHTTP, ExecutorConfig: map[string]string{"url": "http://h/", "body": `Dear {{param "name"}}`}},
		{Executor: ExecutorHTTP, ExecutorConfig: map[string]string{"url": "http://h/", "body": `{{ param name }}`}},
		shellJobWith("command", `echo '{{param "date"}}'`),
	} {
		before := maps.Clone(j.ExecutorConfig)
		if j.CheckOptions() == nil || len(j.LegacyChanges()) != 1 {
			t.Errorf("%v is valid without legacy; changes: %v", before, j.LegacyChanges())
		}
		if j.Legacy = true; j.CheckOptions() != nil || j.Placement(ClusterConfig{}).Params || !maps.Equal(j.Translated().ExecutorConfig, before) {
			t.Errorf("%v: %v, placed by %+v", before, j.CheckOptions(), j.Placement(ClusterConfig{}))
		}
	}
	j := shellJobWith()
	if j.Legacy, j.Params = true, (Params{"a": {Default: new("")}}); j.Validate(ClusterConfig{}) == nil {
		t.Error("a legacy job with params is valid")
	}
}
