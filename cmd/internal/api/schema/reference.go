package schema

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// This file has what the schema shares with the tables of docs/reference.md.

// docs is where the pages of docs are published.
const docs = "https://github.com/orrery-scheduler/orrery/blob/main/docs/"

// otherAnchor is that of the section with the spellings that are accepted, but not offered.
const otherAnchor = "other-spellings"

// sections groups the fields of a job, by the anchors of the reference's headings.
var sections = []struct {
	anchor string
	fields []string
}{
	{"what-to-run", strings.Fields("name command executor params processors description displayname owner owner_email scope labels compat")},
	{"when", strings.Fields("schedule timezone dst days for_date working_days starts_at expires_at disabled ephemeral needs join wait_for finish_by triggers approval")},
	{"where", strings.Fields("tags targets member_of each parallel stop_after uses resource_queue")},
	{"late-long-and-overlapping-executions", strings.Fields("overlap priority queue_limit queue_keep max_parallel misfire misfire_window misfire_max start_deadline deadline timeout kill_grace")},
	{"failures-and-notifications", strings.Fields("retries pause_after latest_only on_lost delivery history notify")},
	{"read-only-fields", strings.Fields("id schedule_text next paused_by paused_from paused_until pause_cause status success_count error_count skip_count last_success last_error last_skip dependent_jobs version created_at updated_at")},
	{otherAnchor, strings.Fields("executor_config parent_job concurrency metadata retry canary stop_after_percent rules legacy former_rules")},
}

// Section returns the fields of a job below the heading with an anchor, or nil if there is no such heading.
func Section(anchor string) []string {
	for _, section := range sections {
		if section.anchor == anchor {
			return section.fields
		}
	}
	return nil
}

// OtherSpellings returns the fields of a job that are accepted, but not offered.
func OtherSpellings() []string { return Section(otherAnchor) }

// AboutScript is the meaning of the key script.
const AboutScript = "another name for `command`"

// CommandOptions returns the options of the executor shell as they stand beside the key command.
func CommandOptions() (all []option.Option) {
	set, _ := option.OfExecutor(option.ExecutorShell)
	for _, o := range set.Options {
		if o.Kind == option.KindShell {
			o.Default = option.ShellScript
			o.About = "`script` obeys a `#!` line, and otherwise stops at the first step or pipe that fails. A path such as " +
				"/bin/sh runs the command there, as cron does, and `true` is /bin/sh. `false` splits it into words, and `" +
				api.ShellAuto + "` uses /bin/sh only if it has shell syntax"
		}
		if slices.Contains(api.CommandKeys(), o.Name) {
			all = append(all, o)
		}
	}
	return all
}

var quoted = regexp.MustCompile(`(^|[\s(])'(\S+?)'`)

// Doc returns the meaning of a field in Markdown: its tag doc, with backticks in place of single quotes.
func Doc(f reflect.StructField) string { return quoted.ReplaceAllString(f.Tag.Get("doc"), "$1`$2`") }

// describe adds the meaning of a key, and the link to its section.
func describe(s *node, meaning, anchor string) *node {
	url := docs + "reference.md#" + anchor
	s.Description = meaning
	return annotate(s, map[string]any{
		"x-reference":         url,
		"markdownDescription": meaning + "\n\n[Reference](" + url + ")",
	})
}

// Default returns the default of a field as a string or a float64, or nil if it is the zero value. path is
// that of the field in a job, such as retries.backoff.max.
func Default(f reflect.StructField, path string) any {
	var value any = defaults()
	for key := range strings.SplitSeq(path, ".") {
		fields, _ := value.(map[string]any)
		value = fields[key]
	}
	switch value := value.(type) {
	case float64:
		if value != 0 {
			return value
		}
	case string:
		if d, err := time.ParseDuration(value); err == nil && d > 0 {
			return api.Duration(d).Short()
		}
	}
	if first, _, _ := strings.Cut(f.Tag.Get("enum"), ","); first != "" && f.Type.Kind() == reflect.String {
		return first
	}
	return nil
}

// defaults merges the defaults of an empty job and of a job with a queue.
var defaults = sync.OnceValue(func() (all map[string]any) {
	for _, overlap := range []job.Overlap{job.OverlapQueue, job.OverlapAllow} {
		text, err := json.Marshal(api.FromDomain(job.Job{Overlap: overlap}.WithDefaults(job.ClusterConfig{})))
		if err == nil {
			err = json.Unmarshal(text, &all) // into the same map: queue_limit stays
		}
		if err != nil {
			panic("schema: " + err.Error())
		}
	}
	all["retries"] = all["retry"]
	return all
})
