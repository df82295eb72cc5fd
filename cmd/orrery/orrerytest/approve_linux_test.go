package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestApproveShowsWhatItApproves_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
name: deploy
params: {version: {}}
each: {region: [eu]}
approval: true
overlap: queue
command: echo $region-$version >> DIR/deployed`)
	s.pipe("", "execution approve deploy", exit.NotFound, "no execution of job")
	first := s.id("job run deploy -p version=v1")
	second := s.id("job run deploy -p version=v2")
	s.do("job run deploy -p version=v3")
	s.pipe("", "execution approve deploy", exit.Usage, first+", "+second, "--all")
	s.pipe("", "execution approve "+first+" --digest ''", exit.Usage, "cannot be empty")
	s.pipe("", "execution approve "+first+" --digest stale", exit.Conflict)
	s.do("execution reject "+second+" --note broken", "version: v2", `items:\W+eu`, `echo \$region`, "is rejected")
	s.pipe("", "execution wait "+second, exit.Failed, "a person rejected it")
	s.pipe("", "execution approve "+second, exit.Conflict, "already rejected")
	s.do("execution get "+second, "state: rejected", "note: broken")
	s.do("execution approve deploy --all --wait", "version: v1", "version: v3")
	s.untilFile("deployed", "eu-v1", "eu-v3")
}
