package access

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// The rules below list the claims that are safe, and warn of all others: CI systems add events and kinds of refs.

// trustedEvents are those of GitHub that only people with write access cause. Many others, such as pull_request_target
// and issue_comment, let a stranger start a run whose ref is the default branch.
var trustedEvents = []string{"push", "workflow_dispatch", "schedule", "release"}

// protectable has, by claim of GitHub, the values that name one branch or environment. Whether the repository does
// protect it cannot be seen from here.
var protectable = []struct {
	claim string
	value *regexp.Regexp
}{
	{"ref", regexp.MustCompile(`^refs/heads/[^*]+$`)},
	{"environment", regexp.MustCompile(`^[^*]+$`)},
	{"sub", regexp.MustCompile(`(^|:)(ref:refs/heads/|environment:)[^*]+$`)},
	{"workflow_ref", regexp.MustCompile(`^[^@]+@refs/heads/[^*]+$`)},
}

// Warning says how a valid pipeline admits more or less than is probably meant, or returns "".
func (p Pipeline) Warning() string {
	if p.restricts("project_path", "project_id") {
		return p.warningAtGitLab()
	}
	return p.warningAtGitHub()
}

func (p Pipeline) warningAtGitHub() string {
	ref := p.Claims["ref"]
	prefix, open := strings.CutSuffix(ref, "*")
	switch canMatch := ref == "" || strings.HasPrefix(ref, "refs/") || (open && strings.HasPrefix("refs/", prefix)); {
	case !canMatch && open:
		return "GitHub's ref begins with refs/, so no run matches: expected one such as refs/heads/main"
	case !canMatch:
		return fmt.Sprintf("GitHub's ref begins with refs/, so no run matches: did you mean refs/heads/%s?", ref)
	case p.Role == RoleRead:
		return ""
	case !p.namesProtectable():
		return fmt.Sprintf("anyone who can push a branch or tag, or open a pull request, may get the role %s: "+
			"name one protected branch, as in ref: refs/heads/main, or one protected environment", p.Role)
	case !slices.Contains(trustedEvents, p.Claims["event_name"]):
		return fmt.Sprintf("runs that a pull request or a comment starts may get the role %s: "+
			"set the claim event_name to %s", p.Role, check.OrList(trustedEvents))
	}
	return ""
}

func (p Pipeline) namesProtectable() bool {
	for _, safe := range protectable {
		if safe.value.MatchString(p.Claims[safe.claim]) {
			return true
		}
	}
	return false
}

func (p Pipeline) warningAtGitLab() string {
	switch ref := p.Claims["ref"]; {
	case strings.HasPrefix(ref, "refs/heads/") || strings.HasPrefix(ref, "refs/tags/"):
		return fmt.Sprintf("GitLab's ref is only the name of a branch or tag: did you mean ref_path: %s?", ref)
	case p.Role == RoleRead:
		return ""
	case p.Claims["ref_protected"] != "true" && p.Claims["environment_protected"] != "true":
		return fmt.Sprintf("unprotected branches and tags can get the role %s: add the claim ref_protected: true",
			p.Role)
	case ref != "" && ref != "*" && !p.restricts("ref_type", "ref_path"):
		return fmt.Sprintf("both a branch and a tag named %s get the role %s: set the claim ref_type to branch or tag",
			ref, p.Role)
	}
	return ""
}
