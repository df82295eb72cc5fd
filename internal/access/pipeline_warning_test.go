package access

import (
	"strings"
	"testing"
)

func TestOnlySafeClaimsGetNoWarning(t *testing.T) {
	const (
		hub, push, lab = "repository=a/b ", "repository=a/b event_name=push ", "project_id=20 "
		branch, event  = "name one protected branch", "set the claim event_name"
	)
	for want, pipelines := range map[string][]string{
		"": {
			push + "ref=refs/heads/main",
			push + "ref=refs/tags/v* environment=production",
			push + "sub=repo:a/b:ref:refs/heads/main",
			push + "sub=repo:a/b:environment:production",
			push + "workflow_ref=a/b/.github/workflows/jobs.yml@refs/heads/main",
			hub + "ref=refs/heads/main event_name=schedule",
			lab + "ref_protected=true",
			lab + "environment_protected=true",
			lab + "ref_protected=true ref=main ref_type=branch",
			lab + "ref_protected=true ref_path=refs/heads/main",
		},
		branch: {
			push,
			push + "ref=*",
			push + "ref=refs*",
			push + "ref=refs/pull/*",
			push + "ref=refs/pull/7/merge",
			push + "ref=refs/tags/*",
			push + "ref=refs/heads/main*",
			push + "environment=p*",
			push + "sub=repo:a/b:pull_request",
			push + "workflow_ref=a/b/.github/workflows/jobs.yml@refs/pull/7/merge",
			push + "job_workflow_ref=a/b/.github/workflows/jobs.yml@refs/heads/main", // any branch can call it
		},
		event: {
			hub + "ref=refs/heads/main",
			hub + "environment=production",
			hub + "ref=refs/heads/main event_name=pull_request_target",
			hub + "ref=refs/heads/main event_name=pu*",
			hub + "ref=refs/heads/main event_name=not_invented_yet",
		},
		"ref_protected: true": {lab, lab + "ref_protected=*", lab + "ref=main ref_type=branch"},
		"a tag named main":    {lab + "ref_protected=true ref=main", lab + "ref_protected=true ref=main ref_type=*"},

		"did you mean refs/heads/main?":           {push + "ref=main"},
		"expected one such as refs/heads/main":    {push + "ref=v*"},
		"did you mean ref_path: refs/heads/main?": {lab + "ref_protected=true ref=refs/heads/main"},
	} {
		for _, claims := range pipelines {
			p := Pipeline{Role: RoleRun, Claims: map[string]string{}}
			for claim := range strings.FieldsSeq(claims) {
				name, value, _ := strings.Cut(claim, "=")
				p.Claims[name] = value
			}
			if got := p.Warning(); !strings.Contains(got, want) || (want == "" && got != "") {
				t.Errorf("%s: got %q, want %q", claims, got, want)
			}
			p.Role = RoleRead
			if got := p.Warning(); strings.Contains(got, "the role") {
				t.Errorf("%s: a reader gets %q", claims, got)
			}
		}
	}
}
