package search

import (
	"cmp"
	"regexp"
	"strings"
	"time"
)

var (
	alternatives = regexp.MustCompile(`\{[^{}]*\}`)
	variables    = regexp.MustCompile(`<[a-z][^<>]*>`)
)

// choose replaces each {a|b} in text by one of its alternatives, the innermost first. Within them, ¦ stands for
// the | of a cut.
func (m *mutator) choose(text string) string {
	for alternatives.MatchString(text) {
		text = alternatives.ReplaceAllStringFunc(text, func(group string) string {
			return one(m, strings.Split(group[1:len(group)-1], "|"))
		})
	}
	return strings.ReplaceAll(text, "¦", "|")
}

// expand fills in a template for j, which is nil if it names no job.
func (w *workload) expand(text string, j *job) string {
	now := w.drawTime()
	later := min(now+time.Duration(2+w.below(44))*time.Second, w.lasts)
	return variables.ReplaceAllStringFunc(w.choose(text), func(variable string) string {
		switch name, offset, _ := strings.Cut(variable[1:len(variable)-1], " "); name {
		case "now":
			return now.String()
		case "soon":
			return (now + (later-now)/3).Truncate(100 * time.Millisecond).String()
		case "last":
			return w.members.Names()[w.members.Servers+w.members.Agents-1]
		case "edited":
			edited := j.clone()
			w.edit(edited)
			return edited.String()
		case "later":
			return later.String()
		case "end":
			return w.lasts.String()
		case "member":
			return one(w.mutator, w.members.Names())
		case "any":
			return one(w.mutator, w.jobs).name
		case "job":
			return j.name
		case "line":
			return j.String()
		case "first":
			return cmp.Or(j.first, j.name)
		case "second":
			return j.second
		case "from":
			if !childJob.MatchString(j.name) {
				return ""
			}
			return w.choose("{|, sum{=0|=0|} from " + j.first + ".{rows|rows|exit_code}}")
		default:
			return w.occasion.write(name, offset)
		}
	})
}
