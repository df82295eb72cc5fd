package job

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// fieldText is a text in a job's definition, with its field and, in a map, its key.
type fieldText struct{ field, key, text string }

// name formats the field for errors. It is built on demand: every write checks all texts of a
// job, and few have errors.
func (t fieldText) name() string {
	if t.key == "" {
		return t.field
	}
	return check.Key(t.field, t.key)
}

// texts lists all texts of a job, in a fixed order.
func (j Job) texts() []fieldText {
	return j.appendTexts(make([]fieldText, 0, 20)) // the usual number, which stay on the caller's stack
}

func (j Job) appendTexts(all []fieldText) []fieldText {
	all = append(all,
		fieldText{"displayname", "", j.DisplayName},
		fieldText{"description", "", j.Description},
		fieldText{"owner", "", j.Owner},
		fieldText{"owner_email", "", j.OwnerEmail},
		fieldText{"schedule", "", j.Schedule},
		fieldText{"timezone", "", j.Timezone},
		fieldText{"executor", "", j.Executor},
	)
	for _, need := range j.Needs {
		all = append(all, fieldText{"needs", "", need.Job})
	}
	for _, need := range j.WaitFor {
		all = append(all, fieldText{"wait_for", "", need.Job})
	}
	for _, entry := range j.Days.Only {
		all = append(all, fieldText{"days.only", "", entry})
	}
	for _, entry := range j.Days.Except {
		all = append(all, fieldText{"days.except", "", entry})
	}
	if !j.Each.IsZero() { // its list has a limit of its own
		all = append(all, fieldText{"each", "", j.Each.Name}, fieldText{"each", j.Each.Name, j.Each.From})
	}
	params := j.AllParams()
	for _, name := range params.Names() {
		p := params[name]
		for _, text := range append([]string{name, p.From, p.About, *cmp.Or(p.Default, new(""))}, p.Choices...) {
			all = append(all, fieldText{"params", name, text})
		}
	}
	for _, t := range j.Triggers {
		all = appendPairs(all, "triggers", t.Options)
	}
	all = appendPairs(all, "tags", j.Tags)
	all = appendPairs(all, "metadata", j.Metadata)
	all = appendPairs(all, "labels", j.Labels)
	all = appendPairs(all, "executor_config", j.ExecutorConfig)
	for _, name := range check.SortedKeys(j.Processors) {
		all = append(all, fieldText{"processors", "", name})
		all = appendPairs(all, check.Key("processors", name), j.Processors[name])
	}
	all = j.Notify.Before.appendTexts(all, "notify.before")
	return j.Notify.After.appendTexts(all, "notify.after")
}

func appendPairs(all []fieldText, field string, pairs map[string]string) []fieldText {
	for _, key := range check.SortedKeys(pairs) {
		all = append(all, fieldText{field, "", key}, fieldText{field, key, pairs[key]})
	}
	return all
}

func (h Webhook) appendTexts(all []fieldText, field string) []fieldText {
	if h.URL == "" && h.Payload == "" && len(h.Headers) == 0 {
		return all
	}
	all = append(all, fieldText{field + ".url", "", h.URL}, fieldText{field + ".payload", "", h.Payload})
	return appendPairs(all, field+".headers", h.Headers)
}
