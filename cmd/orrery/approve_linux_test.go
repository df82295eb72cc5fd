package main

import "testing"

func TestApproveShowsWhatItApproves_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
name: deploy
params: {version: {}}
each: {region: [eu]}
approval: true
overlap: queue
command: echo $region-$version >> DIR/deployed`)
	s.pipe("", "execution approve deploy", exitNotFound, "no execution of job")
	first := s.id("job run deploy -p version=v1")
	second := s.id("job run deploy -p version=v2")
	s.do("job run deploy -p version=v3")
	s.pipe("", "execution approve deploy", exitUsage, first+", "+second, "--all")
	s.pipe("", "execution approve "+first+" --digest ''", exitUsage, "cannot be empty")
	s.pipe("", "execution approve "+first+" --digest stale", exitConflict)
	s.do("execution reject "+second+" --note broken", "version: v2", `items:\W+eu`, `echo \$region`, "is rejected")
	s.pipe("", "execution wait "+second, exitFailed, "a person rejected it")
	s.pipe("", "execution approve "+second, exitConflict, "already rejected")
	s.do("execution get "+second, "state: rejected", "note: broken")
	s.do("execution approve deploy --all --wait", "version: v1", "version: v3")
	s.untilFile("deployed", "eu-v1", "eu-v3")
}
