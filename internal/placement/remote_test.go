package placement

import (
	"strings"
	"testing"
)

func TestARemoteWorkerTakesOnlyWhatNamesIt(t *testing.T) {
	type tags = map[string]string
	remote := Remote{Admission: 1, Scope: "shop", Tags: tags{"site": "berlin", "role": "till"}}
	worker := Candidate{
		Member: "w1",
		Remote: remote,
		Tags:   remote.WithTags(tags{"gpu": "yes", "Site": "munich", "Server": "true"}),
	}
	const unnamed = "is a remote worker, only for jobs with the tag role=till or site=berlin"
	for name, test := range map[string]struct {
		scope        string
		job, members tags
		against      string
	}{
		"a tag of the job":       {"shop", tags{"SITE": "Berlin:2", "gpu": "yes"}, nil, ""},
		"a tag of the scope":     {"shop", nil, tags{"site": "berlin"}, ""},
		"no tag":                 {"shop", nil, nil, unnamed},
		"the worker's own tag":   {"shop", tags{"gpu": "yes"}, tags{"gpu": "yes"}, unnamed},
		"tags that match anyone": {"shop", tags{"role": "dkron", "server": "false"}, nil, unnamed},
		"an overridden tag":      {"shop", tags{"Site": "munich"}, tags{"role": "till"}, "lacks the tag Site=munich"},
		"another scope": {
			"bank", tags{"site": "berlin"}, nil, "is a remote worker, only for jobs of scope shop",
		},
		"no scope": {"", tags{"site": "berlin"}, nil, "is a remote worker, only for jobs of scope shop"},
	} {
		p := Placement{Scope: test.scope, Tags: test.job, Confinement: &Confinement{Members: test.members}}
		want := test.against == ""
		if remote.Takes(p) != want || (p.Choose([]Candidate{worker}, 0) != nil) != want ||
			!strings.HasPrefix(p.Against(worker), test.against) {
			t.Errorf("%s: takes: %t, %q", name, remote.Takes(p), p.Against(worker))
		}
	}
	why := (Placement{Executor: "docker"}).Shortfall([]Candidate{worker, {Member: "m1", Executors: []string{"shell"}}})
	if !strings.HasSuffix(why, "executor docker (the agent's key docker enables it): m1") {
		t.Errorf("beside a worker that is not named: %s", why)
	}
}

func TestCheckWorkerTags(t *testing.T) {
	for want, tags := range map[string]map[string]string{
		"missing":                   nil,
		"printable":                 {"site": " "},
		"a meaning for all members": {"Role": "dkron"},
		"given twice":               {"site": "a", "Site": "b"},
		"too long":                  {"site": strings.Repeat("x", maxWorkerTagBytes)},
	} {
		if err := CheckWorkerTags(tags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", tags, err, want)
		}
	}
}
