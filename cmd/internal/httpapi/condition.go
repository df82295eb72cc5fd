package httpapi

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// condition is the precondition of a write, as defined by RFC 9110. The zero value always holds.
type condition struct {
	version uint64 // value of check_version in requests
	header  string // header that contains the condition
}

// impossibleVersion is a version that no job has.
const impossibleVersion = wire.AnyJob - 1

// condition reads If-Match and If-None-Match of a write of a job.
func (c *call) condition(job string) (condition, error) {
	return c.conditionOn(func() (uint64, error) {
		view, err := c.client().JobForWrite(job)
		return view.GetState().GetVersion(), err
	})
}

// conditionOn is condition for anything with versions. current is only called if the headers require it.
func (c *call) conditionOn(current func() (version uint64, err error)) (condition, error) {
	match, err := parseETags("If-Match", c.params.IfMatch)
	if err != nil {
		return condition{}, err
	}
	none, err := parseETags("If-None-Match", c.params.IfNoneMatch)
	if err != nil {
		return condition{}, err
	}
	var now uint64 // current version, if needed
	if len(match.versions) > 1 || len(none.versions) > 0 {
		if now, err = current(); err != nil && check.CodeOf(err) != check.NotFound {
			return condition{}, err
		}
	}
	switch {
	case match.given && none.any, now > 0 && slices.Contains(none.versions, now):
		return condition{impossibleVersion, none.header}, nil
	case none.any:
		return condition{wire.NoJob, none.header}, nil
	case match.any:
		return condition{wire.AnyJob, match.header}, nil
	case !match.given:
		return condition{}, nil
	}
	strong := slices.DeleteFunc(match.versions, func(v uint64) bool { return v == 0 })
	switch {
	case len(strong) == 0:
		return condition{impossibleVersion, match.header}, nil
	case slices.Contains(strong, now):
		return condition{now, match.header}, nil
	}
	return condition{strong[0], match.header}, nil
}

// explainConflict turns a conflict caused by the condition into status 412.
func (d condition) explainConflict(err error) error {
	if d.version == 0 || check.CodeOf(err) != check.Conflict {
		return err
	}
	if d.version >= impossibleVersion {
		err = check.Errorf(check.Conflict, "the condition of the write is not met: %s", d.header)
	}
	return httpError{err, http.StatusPreconditionFailed}
}

// entityTags is a parsed If-Match or If-None-Match header.
type entityTags struct {
	header   string // name and value
	given    bool
	any      bool     // *
	versions []uint64 // 0 for a tag that matches no job
}

// entityTag matches an element of the list. The quotes are optional, since users omit them.
var entityTag = regexp.MustCompile(`^(W/)?(?:"([^"]*)"|(\d+))[ \t]*(?:,|$)`)

func parseETags(name string, values []string) (t entityTags, err error) {
	text := strings.TrimSpace(strings.Join(values, ","))
	t = entityTags{header: name + ": " + text, given: text != "", any: text == "*"}
	for rest := text; !t.any; {
		if rest = strings.TrimLeft(rest, ", \t"); rest == "" {
			break
		}
		tag := entityTag.FindStringSubmatch(rest)
		if tag == nil {
			return t, check.Invalidf("%s %s: expected an ETag, such as \"3\", several separated by commas, or *",
				name, text)
		}
		version, err := strconv.ParseUint(tag[2]+tag[3], 10, 63)
		if weak := tag[1] != ""; err != nil || (weak && name == "If-Match") { // If-Match requires a strong comparison
			version = 0
		}
		t.versions = append(t.versions, version)
		rest = rest[len(tag[0]):]
	}
	return t, nil
}
