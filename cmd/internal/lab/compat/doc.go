// Package compat shows that today's build behaves as each release since 1.0.0 did. It consists of tests only, and
// `make compat-test` runs those that need a release.
//
//	testdata/script.txt       calls and commands, which run against a release, against today's build, and with the
//	                          release's command line against today's server
//	testdata/stored           definitions that a release stores, and whose due times an upgrade must keep
//	testdata/stories          jobs that a release stores, and faults through which they run with and without an upgrade
//	testdata/differences.txt  every difference that is allowed, with its reason
//
// Each file begins with its syntax, and that of the stories is in their README.txt. There are no recorded results: the
// released programs are the reference. If a step differs on purpose, copy the lines from the failure into
// differences.txt, below the reason. If a value differs between two runs of one build, wait for it with until, or hide
// it with volatile. To read what each side answered:
//
//	LIVE_FORMER=$PWD/out/orrery-f67f7f8 go test ./cmd/internal/lab/compat -run _upgrade -transcripts "$PWD/out"
package compat
