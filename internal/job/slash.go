package job

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Slash says whether a parameter's value may contain a "/" when it is inserted in the middle of a URL's path. Such a
// value could send the request to another route of the server.
type Slash uint8

const (
	SlashDefault Slash = iota // like SlashRefuse
	SlashAllow
	SlashRefuse // the run fails
)

// SlashParams returns the parameters whose values may have a / anywhere in the path of the job's URL, sorted.
func SlashParams(j Job) (names []string) {
	for name, p := range j.AllParams() {
		if p.Slash == SlashAllow {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// ambiguousPathParams returns the parameters that are inserted in the middle of the URL's path, may contain a "/", and
// do not set the "slash" key to allow or refuse such a value.
func ambiguousPathParams(j Job) (names []string) {
	if j.ExecutorConfig["url"] == "" {
		return nil
	}
	params := j.AllParams()
	for _, name := range check.SortedKeys(params) {
		p := params[name]
		if p.Slash == SlashDefault && p.mayHaveSlash() && option.IsWithinPath(j.ExecutorConfig, name) {
			names = append(names, name)
		}
	}
	return names
}
