package job

import (
	"slices"
)

// Slash says whether a parameter's value may contain a "/" when it is inserted into a URL's path. Such a
// value could send the request to another route of the server.
type Slash uint8

const (
	SlashDefault Slash = iota // like SlashRefuse
	SlashAllow
	SlashRefuse // the run fails
)

// SlashParams returns the parameters whose values may have a / in the path of the job's URL, sorted.
func SlashParams(j Job) (names []string) {
	for name, p := range j.AllParams() {
		if p.Slash == SlashAllow {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
