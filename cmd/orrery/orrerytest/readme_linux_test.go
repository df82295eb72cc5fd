package orrerytest

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The README's example is applied and run with the README's commands.
func TestTheExampleOfTheReadmeRuns_long(t *testing.T) {
	s := newSession(t)
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	s.write("jobs.yml", regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(readme))[1])
	for _, command := range regexp.MustCompile(
		`(?m)^orrery ((?:job|execution) .*)`,
	).FindAllStringSubmatch(string(readme), -1) {
		s.do(strings.Replace(command[1], "jobs.yml", s.dir+"/jobs.yml", 1))
	}
	s.latest("invoices", "succeeded")
}
