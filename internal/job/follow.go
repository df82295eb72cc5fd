package job

import (
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Besides results, a job can take three things from a job that it needs: its items, a file that lists them, and its
// member.

// Followed returns the needed job whose items a job asks for, or "". That only applies to runs of it that fan out:
// otherwise the name is that of a result.
func Followed(j *Job) string {
	isNamed := func(n Need) bool { return n.Job == j.Each.From && (n.On == NeedSuccess || n.On == NeedAlways) }
	if j.listIsResult() && slices.ContainsFunc(j.Needs, isNamed) {
		return j.Each.From
	}
	return ""
}

// SharedParams returns the parameters that have one value for all items of a run that follows the items of a parent.
// The others take each item's own result.
func SharedParams(j *Job, given Given, followed Parent) Params {
	shared := maps.Clone(j.Params)
	maps.DeleteFunc(shared, func(name string, _ Param) bool {
		if _, isGiven := given.value(name, SourceGiven); isGiven {
			return false
		}
		path, named, ok := j.pathIn(followed.Job, name)
		_, found, err := followed.result(path)
		mayExist := found || err != nil || resultOf(followed.Results, path) != "" ||
			slices.Contains(followed.Partial, UnknownResults) || followed.NoItems
		return named || (ok && mayExist)
	})
	return shared
}

// ItemsVariable names the variable with the path of the file that has a row for each item of the needed jobs.
const ItemsVariable = "ORRERY_ITEMS"

// NamesItemsFile reports whether the options of a job mention [ItemsVariable].
func NamesItemsFile(options map[string]string) (names bool) {
	for _, text := range options {
		names = names || strings.Contains(text, ItemsVariable)
	}
	return names
}

// ReadsFiles reports whether the attempts of a job can be given a file.
func ReadsFiles(j *Job) bool {
	return j.Executor == option.ExecutorShell || option.IsContainer(j.Executor)
}

func (j Job) checkMemberOf(ClusterConfig) error {
	switch {
	case j.MemberOf == "":
		return nil
	case !slices.Contains(j.neededJobs(), j.MemberOf):
		return check.Valuef("member_of", "%s: expected a job in needs", check.Quote(j.MemberOf))
	case j.Targets == placement.TargetsAll || placement.AskedCount(j.Tags) > 1:
		return check.Fieldf("member_of", "names one member; remove targets, and the counts in tags")
	}
	return nil
}
