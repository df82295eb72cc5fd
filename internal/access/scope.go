package access

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

const (
	// MaxScopes is the maximum number of defined scopes in a cluster. Every server holds them all.
	MaxScopes = 1000

	// MaxTokens is the maximum number of tokens in a cluster.
	MaxTokens = 10_000

	// MaxLogins is the maximum number of logins. They do not count as tokens, so that no team can keep people out.
	MaxLogins = 10_000

	// MaxTokenLife is how long a token can be valid: those that nobody remembers still end.
	MaxTokenLife = 366 * 24 * time.Hour

	// Everyone is the group of all people who can log in.
	Everyone = "*"

	// AnyUser, alone in RunAs, lets jobs run as the member allows, even as the agent's own user.
	AnyUser = "any"
)

// Scope defines a team's part of the cluster: where and as whom its jobs run, and who may do what. A scope
// that jobs name but nobody has defined is only a label.
type Scope struct {
	Name        string // as for jobs, but not that of a role; or AllScopes, which only has Roles
	Description string

	Members map[string]string // tags that the members of its jobs must have, besides a job's own
	RunAs   []string          // "user" or "user:group" that su may choose, the default first; or AnyUser
	Secrets []string          // secrets without a scope that its jobs may use

	Quotas map[Quota]int64 // an absent one has no limit

	// ReservesUsers keeps jobs outside the defined scopes off its users. It is not part of the definition: the state
	// sets it in all clusters but those that an earlier release created.
	ReservesUsers bool

	Roles map[Role][]string // groups and email addresses, or Everyone

	Pipelines []Pipeline // runs of CI systems that have a role in it

	// Tokens and pipelines of other scopes that have the role read in it, each "scope/name" or "scope/*".
	ReadTokens []string

	Notify     []string // receivers that replace the members', each "NAME URL" or "NAME URL KEY"
	NotifyWhen job.News // for jobs that set none; 0: the cluster's
	OwnerEmail string   // for jobs that have none
}

// Validate returns nil, or the first of Problems.
func (s Scope) Validate() error { return cmp.Or(s.Problems()...) }

// Problems returns an Error with code Invalid for each part that has a mistake. Each begins with its field.
// The lines of Notify are not parsed.
func (s Scope) Problems() []error {
	texts := slices.Concat(
		s.RunAs,
		s.Secrets,
		s.Notify,
		[]string{s.OwnerEmail},
		slices.Sorted(maps.Keys(s.Members)),
		slices.Sorted(maps.Values(s.Members)),
	)
	all := []error{
		CheckScopeName(s.Name),
		s.checkRunAs(),
		placement.CheckMemberTags(s.Members),
		job.ClusterNotify{When: s.NotifyWhen}.Validate(),
		job.CheckOwnerEmail(s.OwnerEmail),
	}
	all = append(all, s.checkPipelines(), s.checkReadTokens())
	texts = slices.Concat(texts, s.pipelineTexts(), s.ReadTokens)
	all = append(all, s.checkQuotas()...)
	for _, name := range s.Secrets {
		if err := option.CheckSecretName(name); err != nil {
			all = append(all, check.Within("secrets", err))
		}
	}
	for _, role := range slices.Sorted(maps.Keys(s.Roles)) {
		if role < RoleRead || role > RoleAdmin {
			all = append(all, check.Valuef("role", "%d: expected %s", role, check.OrList(roleNames[RoleRead:])))
		} else if slices.ContainsFunc(s.Roles[role], func(who string) bool {
			return who == "" || who != strings.TrimSpace(who)
		}) {
			all = append(all, check.Fieldf(
				role.String(),
				`an entry is empty, or begins or ends with a space: expected groups, email addresses, or "*"`,
			))
		}
		texts = append(texts, s.Roles[role]...)
	}
	if s.Name == AllScopes &&
		len(s.Members)+len(s.RunAs)+len(s.Secrets)+len(s.Quotas)+len(s.Notify)+len(s.OwnerEmail)+int(s.NotifyWhen) > 0 {
		all = append(all, check.Valuef("scope", `"*": only takes admin, write, run and read, pipelines and read_tokens; jobs without a scope follow the members' configuration`))
	}
	return check.Failed(append(all, check.Definition("scope", s.Description, texts)))
}

// CheckScopeName checks the name of a scope that is to be defined. The error has code Invalid.
func CheckScopeName(name string) error {
	if _, err := ParseRole(name); err == nil || name == "proxy" {
		return check.Valuef("scope", "%q: is the name of a role; choose another, such as the team's", name)
	}
	if name == AllScopes {
		return nil
	}
	return check.Name("scope", name)
}

func (s Scope) checkRunAs() error {
	switch {
	case len(s.RunAs) == 0 && s.Name != AllScopes:
		return check.Missingf(
			"run_as",
			"expected the system users that the jobs of the scope run as, or any for all that a member allows",
		)
	case len(s.RunAs) > 1 && slices.Contains(s.RunAs, AnyUser):
		return check.Fieldf("run_as", "any includes all other users; write either them or any")
	}
	for _, user := range s.RunAs {
		name, group, cut := strings.Cut(user, ":")
		if name == "" || (cut && group == "") || strings.ContainsAny(user, ", \t\r\n\x00") {
			return check.Entryf("run_as", user, "expected user or user:group, one in each entry")
		}
	}
	return nil
}

// AllowsAnyUser reports whether jobs run as their member allows.
func (s Scope) AllowsAnyUser() bool { return slices.Contains(s.RunAs, AnyUser) }

// RunsAsRoot reports whether one of the users is root.
func (s Scope) RunsAsRoot() bool {
	return slices.ContainsFunc(s.RunAs, func(entry string) bool {
		user, _, _ := strings.Cut(entry, ":")
		return user == "root" || user == "0"
	})
}

// CheckJob returns an Error with code Invalid if a job asks for members or a user outside the scope.
func (s Scope) CheckJob(j job.Job) error {
	for _, key := range slices.Sorted(maps.Keys(s.Members)) {
		tag, has := placement.TagOf(j.Tags, key)
		if has && !(placement.Placement{Tags: map[string]string{key: tag}}).Matches(s.Members) {
			return check.Valuef(check.Key("tags", key), "%s: the jobs of scope %s run on members with %s=%s",
				check.Quote(tag), s.Name, key, s.Members[key])
		}
	}
	if su := suOf(&j); su != "" && !s.AllowsAnyUser() && !slices.Contains(s.RunAs, su) {
		return check.Invalidf("su %s: the jobs of scope %s run as %s", check.Quote(su), s.Name, check.OrList(s.RunAs))
	}
	return nil
}

// MayUseSecret reports whether the jobs of a scope may use a secret that belongs to another, or to none ("").
// definition is that of the jobs' scope, or nil if it has none.
func MayUseSecret(scope string, definition *Scope, secret, owner string) bool {
	if owner != "" {
		return owner == scope
	}
	return definition == nil || slices.Contains(definition.Secrets, secret)
}

// Grant is a role that a person has in a scope, and the entry of its Roles that gives it.
type Grant struct {
	Scope string
	Role  Role
	Group string
}

// Grants returns the roles that the scope gives, highest first. Email addresses are in lower case: see [FoldGroup].
func (s Scope) Grants() (all []Grant) {
	for role := RoleAdmin; role >= RoleRead; role-- {
		for _, group := range s.Roles[role] {
			all = append(all, Grant{s.Name, role, FoldGroup(group)})
		}
	}
	return all
}

// FoldGroup returns the form in which groups and email addresses are compared: only addresses ignore case.
func FoldGroup(group string) string {
	if strings.Contains(group, "@") {
		return strings.ToLower(group)
	}
	return group
}

// CheckTokenName checks the name of a token. The error has code Invalid.
func CheckTokenName(name string) error { return check.Name("token", name) }

// Confine returns the confinement of a job of the scope, or nil if s is nil. The job's user is the one that
// its su chooses, or else the scope's first: never another one, whichever a member has.
func (s *Scope) Confine(j *job.Job) *placement.Confinement {
	if s == nil {
		return nil
	}
	c := &placement.Confinement{Scope: s.Name, Members: s.Members}
	switch su := suOf(j); {
	case s.AllowsAnyUser():
	case slices.Contains(s.RunAs, su):
		c.User = su
	default:
		c.User = s.RunAs[0]
	}
	return c
}

// Notifies returns what the members send about the jobs of a scope, given what they send about others. The scope may
// be nil.
func (s *Scope) Notifies(c job.ClusterNotify) job.ClusterNotify {
	if s == nil {
		return c
	}
	c.When = cmp.Or(s.NotifyWhen, c.When)
	if len(s.Notify) > 0 {
		c.After = job.NotifyEndsAll // receivers of failures also get the recoveries
		c.Before = c.Before || slices.ContainsFunc(s.Notify, monitors)
	}
	return c
}

// NotifySecrets returns the names of the secrets that Notify refers to.
func (s Scope) NotifySecrets() (names []string) {
	for _, line := range s.Notify {
		for field := range strings.FieldsSeq(line) {
			name, ok := strings.CutPrefix(field, "secret://")
			if ok && option.CheckSecretName(name) == nil && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// monitors reports whether a line of Notify names a service that tracks every execution itself.
func monitors(line string) bool {
	words := strings.Fields(strings.ToLower(line))
	return len(words) > 0 && (words[0] == "healthchecks" || words[0] == "cronitor")
}
