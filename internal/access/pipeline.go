package access

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Limits of a scope's definition, which every member holds and searches at each exchange.
const (
	maxPipelines = 32
	maxClaims    = 16
)

// Pipeline gives a role to the runs of a CI system, which prove themselves with its ID tokens.
type Pipeline struct {
	Name     string            // as for tokens; unique in its scope
	Issuer   string            // the claim iss; members fetch its keys
	Audience string            // among those of the claim aud
	Claims   map[string]string // all must match; a * at the end of a value stands for any text
	Role     Role
}

// repositoryClaims name a repository at GitHub Actions or a project at GitLab. Anyone can have such an issuer sign a
// token with any audience, branch or environment, and a repository can choose the format of its sub.
var repositoryClaims = []string{"repository", "repository_id", "project_path", "project_id"}

// issuerPattern matches the URLs from which keys can be fetched without anyone on the network replacing them.
var issuerPattern = regexp.MustCompile(
	`^(https://([\w.-]+|\[[[:xdigit:]:]+\])|http://(127(\.\d{1,3}){3}|\[::1\]))(:\d{1,5})?(/[\w./~%-]*)?$`,
)

// Validate returns an Error with code Invalid for the first mistake. It refuses a pipeline that strangers could match.
func (p Pipeline) Validate() error {
	if err := check.Name("name", p.Name); err != nil {
		return err
	}
	switch {
	case !issuerPattern.MatchString(p.Issuer) || strings.Contains(p.Issuer, "/.well-known/"):
		return check.Valuef("issuer", "%s: expected a URL with https://, such as https://token.actions.githubusercontent.com or https://gitlab.com", check.Quote(p.Issuer))
	case p.Audience == "":
		return check.Missingf("audience", "expected the address of this cluster, such as https://orrery.example.com")
	case p.Role < RoleRead || p.Role > RoleAdmin:
		return check.Missingf("role", "expected %s", check.OrList(roleNames[RoleRead:]))
	case len(p.Claims) > maxClaims:
		return check.Fieldf("claims", "%d entries: must be at most %d", len(p.Claims), maxClaims)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Claims)) {
		switch value := p.Claims[name]; {
		case name == "" || value == "" || value != strings.TrimSpace(value):
			return check.Valuef(check.Key("claims", name), "%s: expected a name and a value, without spaces around it",
				check.Quote(value))
		case strings.Contains(strings.TrimSuffix(value, "*"), "*"):
			return check.Valuef(check.Key("claims", name), "%s: a * can only be at the end", check.Quote(value))
		}
	}
	if !p.restricts(repositoryClaims...) {
		return check.Fieldf(
			"claims", "anyone with an account at the issuer could get this role: expected %s, without a *",
			check.OrList(repositoryClaims),
		)
	}
	return nil
}

// restricts reports whether one of the claims must have an exact value.
func (p Pipeline) restricts(claims ...string) bool {
	return slices.ContainsFunc(claims, func(name string) bool {
		return p.Claims[name] != "" && !strings.HasSuffix(p.Claims[name], "*")
	})
}

// IDToken is what a CI system says about a run.
type IDToken struct {
	Issuer    string
	Audiences []string
	Claims    map[string]string // those that are texts, numbers or booleans
}

// Expects reports whether a token is from the pipeline's issuer, and for its audience.
func (p Pipeline) Expects(t IDToken) bool {
	return t.Issuer == p.Issuer && slices.Contains(t.Audiences, p.Audience)
}

// Mismatch returns the first claim in which a token differs from the pipeline, or "" if there is none.
func (p Pipeline) Mismatch(t IDToken) string {
	for _, name := range slices.Sorted(maps.Keys(p.Claims)) {
		value, has := t.Claims[name]
		prefix, open := strings.CutSuffix(p.Claims[name], "*")
		if !has || !strings.HasPrefix(value, prefix) || (!open && value != prefix) {
			return name
		}
	}
	return ""
}

// IsForRepositoryOf reports whether the pipeline names the repository or project of a token.
func (p Pipeline) IsForRepositoryOf(t IDToken) bool {
	return slices.ContainsFunc(repositoryClaims, func(name string) bool {
		return p.restricts(name) && p.Claims[name] == t.Claims[name]
	})
}

// Reference identifies a pipeline of a scope in the tokens that were exchanged for it: scope/name/digest. It changes
// with whom the pipeline trusts, which ends those tokens.
func (p Pipeline) Reference(scope string) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", p.Issuer, p.Audience, p.Claims)) // maps are printed sorted
	return fmt.Sprintf("%s/%s/%x", scope, p.Name, digest[:12])
}

func (s Scope) checkPipelines() error {
	if len(s.Pipelines) > maxPipelines {
		return check.Fieldf("pipelines", "%d entries: must be at most %d", len(s.Pipelines), maxPipelines)
	}
	for i, p := range s.Pipelines {
		if err := p.Validate(); err != nil {
			return check.Fieldf("pipelines", "entry %d: %v", i+1, err)
		}
		if slices.ContainsFunc(s.Pipelines[:i], func(other Pipeline) bool { return other.Name == p.Name }) {
			return check.Valuef("pipelines", "%q: listed twice", p.Name)
		}
	}
	return nil
}

// pipelineTexts returns the free texts of the scope's pipelines.
func (s Scope) pipelineTexts() (all []string) {
	for _, p := range s.Pipelines {
		all = slices.Concat(all,
			[]string{p.Issuer, p.Audience},
			slices.Sorted(maps.Keys(p.Claims)),
			slices.Sorted(maps.Values(p.Claims)),
		)
	}
	return all
}

// PipelineWarnings returns the warnings of the scope's pipelines, each with its name.
func (s Scope) PipelineWarnings() (all []string) {
	for _, p := range s.Pipelines {
		if warning := p.Warning(); warning != "" {
			all = append(all, fmt.Sprintf("pipeline %s/%s: %s", s.Name, p.Name, warning))
		}
	}
	return all
}

func (s Scope) checkReadTokens() error {
	for _, entry := range s.ReadTokens {
		scope, name, _ := strings.Cut(entry, "/")
		if CheckScopeName(scope) != nil || (name != "*" && CheckTokenName(name) != nil) || scope == AllScopes {
			return check.Entryf(
				"read_tokens",
				entry,
				"expected a token or pipeline with its scope, such as shop/ci, or shop/* for all of a scope",
			)
		}
	}
	return nil
}
