package usage

import (
	"cmp"
	"regexp"
	"runtime/debug"
	"strings"
)

// Version is the number of this release, or of the release that this code will become. deploy/version reads it from
// this line for the packages and the image, and a test checks it against CHANGELOG.md.
const Version = "1.4.0"

// Release identifies this build: linked if the linker set it, else what deploy/version prints for the same commit.
//
//	1.4.0                                    the commit tagged v1.4.0
//	1.4.0+20270131120000.0123456789ab        an earlier commit, by time and hash
//	1.4.0+20270131120000.0123456789ab.dirty  with uncommitted changes
//	1.4.0+devel                              no commit is known, as with go run
func Release(linked string) string {
	info, _ := debug.ReadBuildInfo()
	return cmp.Or(linked, releaseOf(info))
}

// pseudoVersion matches the end of the version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

func releaseOf(info *debug.BuildInfo) string {
	if info == nil {
		return Version + "+devel"
	}
	var build []string
	module, dirty := strings.CutSuffix(info.Main.Version, "+dirty")
	switch commit := pseudoVersion.FindStringSubmatch(module); {
	case commit != nil:
		build = commit[1:]
	case module == "" || module == "(devel)":
		build = []string{"devel"}
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				build = append(build, s.Value[:min(len(s.Value), 12)])
			}
		}
	case module != "v"+Version: // another tag, such as a release candidate's
		build = []string{module}
	}
	if dirty {
		build = append(build, "dirty")
	}
	return strings.TrimSuffix(Version+"+"+strings.Join(build, "."), "+")
}
