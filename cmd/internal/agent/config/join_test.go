package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAQueryIsOneEntryInEverySource(t *testing.T) {
	const query = `provider=k8s label_selector="app=a,role in (b, c)" namespace="d"`
	asCSV := `"` + strings.ReplaceAll(query, `"`, `""`) + `"`
	for name, c := range map[string]struct {
		file          string
		environ, args []string
	}{
		"a list":            {file: fmt.Sprintf("retry-join: [s1, %q]", query)},
		"a text":            {file: "retry-join: s1, " + query},
		"a variable":        {environ: []string{"ORRERY_RETRY_JOIN=s1," + query}},
		"a quoted variable": {environ: []string{"DKRON_RETRY_JOIN='s1 " + query + "'\r"}},
		"flags":             {args: []string{"--retry-join", "s1", "--retry-join", query}},
		"Dkron's chart":     {args: []string{"--retry-join=s1", "--retry-join=" + asCSV}},
	} {
		cfg, _, err := load(t, "encrypt: "+secret+"\n"+c.file, c.environ, c.args...)
		if err != nil || !slices.Equal(cfg.RetryJoin, []string{"s1", query}) {
			t.Errorf("%s: got %q and %v", name, cfg.RetryJoin, err)
		}
	}
}

func TestMisplacedQueries(t *testing.T) {
	for file, want := range map[string]string{
		"join: exec=find hunter2":                             "join: expected addresses",
		`retry-join: [provider=k8s label_selector="a=b,c=d"]`: "retry-join: entry 2 looks like a fragment",
		"retry-join: [exec=find, key=hunter2]":                "retry-join: entry 2 looks like a fragment",
	} {
		_, _, err := load(t, "encrypt: "+secret+"\n"+file, nil)
		got := fmt.Sprint(err)
		if !strings.HasPrefix(got, want) || strings.Contains(got, "\n") || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want only %s", file, got, want)
		}
	}
}
