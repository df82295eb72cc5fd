package job

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/option"
)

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

// The pairs are what 48d6b2b passes to the command.
func TestLegacyVariables(t *testing.T) {
	for env, c := range map[string]struct {
		want    []option.Pair
		differs bool
	}{
		`A="x"`:          {[]option.Pair{{Name: "A", Value: `"x"`}}, true},
		`B='y',A=1`:      {[]option.Pair{{Name: "B", Value: `'y'`}, {Name: "A", Value: "1"}}, true},
		`A="x,B=y"`:      {[]option.Pair{{Name: "A", Value: `"x`}, {Name: "B", Value: `y"`}}, true},
		"A=\"x\"\nB=2":   {[]option.Pair{{Name: "A", Value: `"x"`}, {Name: "B", Value: "2"}}, true},
		`["A=\"x\""]`:    {[]option.Pair{{Name: "A", Value: `"x"`}}, true},
		`export A=1`:     {[]option.Pair{{Name: "export A", Value: "1"}}, true},
		`A=1,export B=2`: {[]option.Pair{{Name: "A", Value: "1,export B=2"}}, true},
		`A="{{secret "s"}}",B=''`: {
			[]option.Pair{{Name: "A", Value: `"{{secret "s"}}"`}, {Name: "B", Value: "''"}}, true,
		},
		`{"A": "\"x\""}`: {[]option.Pair{{Name: "A", Value: `"x"`}}, false},
		`A=say "x",B=exported`: {
			[]option.Pair{{Name: "A", Value: `say "x"`}, {Name: "B", Value: "exported"}}, false,
		},
	} {
		j := shellJobWith("env", env)
		if j.Translated().ExecutorConfig["env"] != env || (j.LegacyChanges() != nil) != c.differs {
			t.Errorf("%s: without legacy it becomes %v; changes: %v",
				env, j.Translated().ExecutorConfig, j.LegacyChanges())
		}
		j.Legacy = true
		translated := j.Translated()
		if got := readShell(translated.ExecutorConfig).Variables("env"); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q; want %q", env, got, c.want)
		}
		if again, differs := option.LegacyVariables(translated.ExecutorConfig["env"]); differs {
			t.Errorf("%s: earlier releases read its translation as %s", env, again)
		}
		if j.ExecutorConfig["env"] != env || !reflect.DeepEqual(translated.Translated(), translated) {
			t.Errorf("%s: the job was modified, or is translated twice", env)
		}
	}
}

func TestLegacyCommandsAndSyslog(t *testing.T) {
	for command, want := range map[string]string{
		"echo $$":     "false",
		"echo a$$$b":  "false",
		"echo $$ > f": "",
		"echo $$HOME": "",
		"echo '$$'":   "",
		"echo":        "",
	} {
		j := shellJobWith("command", command)
		j.Legacy = true
		if j.Translated().ExecutorConfig["shell"] != want {
			t.Errorf("%s: %v, want shell %q", command, j.Translated().ExecutorConfig, want)
		}
	}
	for address, want := range map[string]string{
		"tcp://logs":      "octets",
		"tcp://[::1]:514": "octets",
		"tcp://logs:5140": "",
		"udp://logs":      "",
		"":                "",
	} {
		j := Job{Legacy: true, Processors: map[string]map[string]string{option.ProcessorSyslog: {"address": address}}}
		got := j.Translated().Processors[option.ProcessorSyslog]["framing"]
		if got != want || len(j.Processors[option.ProcessorSyslog]) != 1 {
			t.Errorf("%s: framing %q, want %q", address, got, want)
		}
	}
}

func TestLegacyJobsHaveNoParameters(t *testing.T) {
	for _, j := range []Job{
		{
			Executor:       option.ExecutorHTTP,
			ExecutorConfig: map[string]string{"url": "http://h/", "body": `Dear {{param "name"}}`},
		},
		{
			Executor:       option.ExecutorHTTP,
			ExecutorConfig: map[string]string{"url": "http://h/", "body": `{{ param name }}`},
		},
		shellJobWith("command", `echo '{{param "date"}}'`),
	} {
		before := maps.Clone(j.ExecutorConfig)
		if j.CheckOptions() == nil || len(j.LegacyChanges()) != 1 {
			t.Errorf("%v is valid without legacy; changes: %v", before, j.LegacyChanges())
		}
		j.Legacy = true
		if j.CheckOptions() != nil || j.Placement(ClusterConfig{}).Params ||
			!maps.Equal(j.Translated().ExecutorConfig, before) {
			t.Errorf("%v: %v, placed by %+v", before, j.CheckOptions(), j.Placement(ClusterConfig{}))
		}
	}
	j := shellJobWith()
	j.Legacy = true
	j.Params = Params{"a": {Default: new("")}}
	if j.Validate(ClusterConfig{}) == nil {
		t.Error("a legacy job with params is valid")
	}
}
