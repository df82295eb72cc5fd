package placement

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Features is a set of things that work may need of a member's release. An older member would fail such work, or
// silently run it differently. The zero value is the empty set.
type Features uint64

// The features. Members send these bits, so each keeps its position.
const (
	Commands         Features = 1 << iota // every release has it, so that no member reports the empty set
	Secrets                               // references to secrets in options
	EarlyOptions                          // keep_children; the processors syslog and fluent
	Params                                // parameters, and references to them in options
	Scopes                                // it enforces a Confinement
	Triggers                              // it watches folders and brokers
	RunVariables                          // ORRERY_DATE, ORRERY_CLUSTER and ORRERY_RESULTS
	DeliveryOptions                       // idempotencyKey, redirectPost, framing and sharedKeyFile
	Items                                 // each
	IndexVariables                        // ORRERY_INDEX and ORRERY_TOTAL
	Arguments                             // args and entrypoint of a container
	SecretResults                         // it seals results, and opens sealed ones
	ListResults                           // results that are long enough for a list of items
	WholeHandOver                         // the next jobs get stdout alone, and results that contain a secret
	RefusedSlashes                        // parameters with slash: refuse
	TestsWithHolding                      // its test runs hold the cluster's resources
	Slashes                               // parameters with slash: allow
	FormerSlashes                         // the same, by the rules of 1.0.0
	ItemsFile                             // ORRERY_ITEMS
	Pods                                  // the executor kubernetes is built in
	Scripts                               // script and success_codes
	KubernetesForms                       // ends_with, and Kubernetes' spellings of cpus and pull
)

// Release is a release of Orrery. Later ones are greater.
type Release uint8

// The releases. The first two are named by their commits.
const (
	Release1879a41 Release = iota
	Release48d6b2b
	Release100
	Release110
	ThisRelease
)

// feature is a row of the table.
type feature struct {
	bit   Features
	since Release
	name  string // in the API
	work  string // follows "must be upgraded to run"
}

var features = []feature{
	{Commands, Release1879a41, "commands", "jobs"},
	{Secrets, Release48d6b2b, "secrets", "jobs with secrets"},
	{EarlyOptions, Release48d6b2b, "early_options", "jobs with keep_children, syslog or fluent"},
	{Params, Release100, "params", "jobs with parameters"},
	{Scopes, Release100, "scopes", "jobs of a defined scope"},
	{Triggers, Release100, "triggers", "triggers on files and brokers"},
	{RunVariables, Release100, "run_variables", "jobs that use ORRERY_DATE, ORRERY_CLUSTER or ORRERY_RESULTS"},
	{
		DeliveryOptions,
		Release100,
		"delivery_options",
		"jobs with idempotencyKey, redirectPost, framing or sharedKeyFile",
	},
	{Items, Release110, "each", "jobs with each"},
	{IndexVariables, Release110, "index_variables", "jobs that use ORRERY_INDEX or ORRERY_TOTAL"},
	{Arguments, Release110, "args", "containers with args or entrypoint"},
	{SecretResults, Release110, "secret_results", "jobs that hand on or take a secret result"},
	{ListResults, Release110, "list_results", "jobs that hand on a list of items"},
	{WholeHandOver, Release110, "whole_hand_over", "jobs whose whole output is handed on"},
	{RefusedSlashes, Release110, "refused_slash", "jobs with slash: refuse"},
	{TestsWithHolding, ThisRelease, "test_resources", "tests that use a resource of the cluster"},
	{Slashes, ThisRelease, "slash", "jobs with slash: allow"},
	{FormerSlashes, ThisRelease, "former_slash", "jobs of 1.0.0 with a / in a value"},
	{ItemsFile, ThisRelease, "items_file", "jobs that use ORRERY_ITEMS"},
	{Pods, ThisRelease, "pods", "jobs as pods"},
	{Scripts, ThisRelease, "scripts", "jobs with script or success_codes"},
	{KubernetesForms, ThisRelease, "kubernetes_forms", "jobs with ends_with, or Kubernetes' spellings of cpus and pull"},
}

// preferred are the features that only some runs turn out to need. Members that lack them are chosen last, not never:
// most such jobs ran there before the upgrade.
const preferred = WholeHandOver | FormerSlashes

// FeaturesOf returns what the members of a release can run.
func FeaturesOf(r Release) (all Features) {
	for _, f := range features {
		if f.since <= r {
			all |= f.bit
		}
	}
	if r == Release100 { // it refuses no slash; 1.1.0 began to
		all |= Slashes | FormerSlashes
	}
	return all
}

// Missing returns the features of this release that are not among those offered.
func Missing(offered Features) Features { return FeaturesOf(ThisRelease) &^ offered }

// FeatureNames returns the names of the features in a set, oldest first.
func FeatureNames(set Features) (names []string) {
	for _, f := range features {
		if set&f.bit != 0 {
			names = append(names, f.name)
		}
	}
	return names
}

// ParseFeatures is the inverse of [FeatureNames]. It ignores the names of later releases.
func ParseFeatures(names []string) (set Features) {
	for _, f := range features {
		if slices.Contains(names, f.name) {
			set |= f.bit
		}
	}
	return set
}

// needs returns all that the work needs or prefers.
func (p Placement) needs() Features {
	needs := p.Needs
	if p.Params {
		needs |= Params
	}
	if p.Items {
		needs |= Items
	}
	return needs
}

// missing returns all that a member lacks.
func (c *Candidate) missing() Features {
	missing := c.Missing
	if c.NoParams {
		missing |= Params | Scopes | Triggers
	}
	if c.NoItems {
		missing |= Items
	}
	return missing
}

// Unmet returns the features without which a member must not get the work.
func Unmet(p Placement, c Candidate) Features { return p.unmet(&c) }

func (p Placement) unmet(c *Candidate) Features {
	unmet := p.needs() & c.missing() &^ preferred
	if p.Confinement != nil && p.Confinement.Avoids == nil {
		unmet |= c.missing() & Scopes
	}
	return unmet
}

// comesLast reports whether a member is chosen only after all others with a free slot.
func (p Placement) comesLast(c *Candidate) bool {
	return c.Lags || p.Needs&c.Missing&preferred != 0 || c.regularSlotsFull()
}

// upgradePhrase follows the names of members that lack some features. It names the oldest.
func upgradePhrase(unmet Features) string {
	first := slices.IndexFunc(features, func(f feature) bool { return unmet&f.bit != 0 })
	return "must be upgraded to run " + features[first].work
}

// Upgrades returns a clause that names the candidates that only their release keeps from the work, or "" if
// there are none.
func Upgrades(p Placement, candidates []Candidate) string {
	var old []Candidate
	common := ^Features(0)
	for _, c := range candidates {
		upgraded := c
		upgraded.Missing = 0
		upgraded.NoParams = false
		upgraded.NoItems = false
		upgraded.Drains = false
		if unmet := p.unmet(&c); unmet != 0 && p.Suits(upgraded) {
			old, common = append(old, c), common&unmet
		}
	}
	switch {
	case old == nil:
		return ""
	case common == 0:
		return namesOf(old) + " must be upgraded"
	case common&Scopes != 0 && p.Confinement != nil:
		return namesOf(old) + " must be upgraded to run jobs of scope " + check.Shorten(p.Confinement.Scope)
	}
	return namesOf(old) + " " + upgradePhrase(common)
}
