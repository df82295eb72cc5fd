package jobcmd

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Plans end up in CI logs, so the cluster redacts every value in them that may be a secret. Such a value looks the same
// before and after a change. To show that it changes, this file compares the stored job with the user's file, as far as
// the token may read the stored values.

// hiddenChanges finds the values that differ between the stored and the wanted job, although the plan shows the same
// redacted text for both. It returns their paths, such as env.TARGET, and the affected entries of change.KeyChanges
// with " (changed)" appended to each such value.
func hiddenChanges(change api.Change, stored, wanted api.Job) (paths []string, marked []api.FieldChange) {
	was, is := writtenTexts(stored), writtenTexts(wanted)
	for _, key := range change.KeyChanges {
		shownBefore := textsOf(key.Field, key.Before)
		found := len(paths)
		key.After = mapTexts(key.Field, key.After, func(path, shown string) string {
			looksSame := shown == shownBefore[path] && strings.Contains(shown, option.Redacted)
			if !looksSame || was[path] == is[path] || strings.Contains(was[path], option.Redacted) {
				return shown
			}
			paths = append(paths, path)
			return shown + " (changed)"
		})
		if len(paths) > found {
			marked = append(marked, key)
		}
	}
	return paths, marked
}

// writtenTexts returns every string in a job's definition by its path in Orrery's keys, such as env.TARGET.
func writtenTexts(j api.Job) map[string]string {
	canonical, _ := j.ToDomain(job.ClusterConfig{})                         // the cluster has validated the job
	data, _ := json.Marshal(api.FromDomain(canonical).AsWritten().Values()) // every field of a job can be encoded
	var decoded any
	_ = json.Unmarshal(data, &decoded) // data is valid JSON
	return textsOf("", decoded)
}

func textsOf(path string, value any) map[string]string {
	texts := map[string]string{}
	mapTexts(path, value, func(path, text string) string {
		texts[path] = text
		return text
	})
	return texts
}

// mapTexts returns a copy of a decoded JSON value in which each string is replaced by the result of replace. replace
// receives the string's dotted path, which begins with path.
func mapTexts(path string, value any, replace func(path, text string) string) any {
	switch value := value.(type) {
	case string:
		return replace(path, value)
	case []any:
		list := make([]any, len(value))
		for i := range value {
			list[i] = mapTexts(path+"."+strconv.Itoa(i), value[i], replace)
		}
		return list
	case map[string]any:
		object := map[string]any{}
		for _, name := range slices.Sorted(maps.Keys(value)) {
			object[name] = mapTexts(strings.TrimPrefix(path+"."+name, "."), value[name], replace)
		}
		return object
	}
	return value
}

// setKey changes the value of a key, if a definition has it.
func setKey(definition api.Fields, key string, value any) {
	for i := range definition {
		if definition[i].Name == key {
			definition[i].Value = value
		}
	}
}
