//go:build !wasip1

package main

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// A plan ends up in logs, so it redacts what may be a secret, and such a value looks the same before and after. The
// command line compares the two itself, as far as its token can read them.

// hiddenChanges returns the paths of the values that change behind their redaction, such as env.TARGET, and the changes
// of their keys, in which these values are marked.
func hiddenChanges(change api.Change, stored, wanted api.Job) (paths []string, marked []api.FieldChange) {
	was, is := writtenTexts(stored), writtenTexts(wanted)
	for _, key := range change.KeyChanges {
		shownBefore := textsOf(key.Field, key.Before)
		found := len(paths)
		key.After = mapTexts(key.Field, key.After, func(path, shown string) string {
			looksSame := shown == shownBefore[path] && strings.Contains(shown, orrery.Redacted)
			if !looksSame || was[path] == is[path] || strings.Contains(was[path], orrery.Redacted) {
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

// writtenTexts returns the texts of a job by their paths, in the keys of the manual.
func writtenTexts(job api.Job) map[string]string {
	canonical, _ := job.ToDomain(orrery.ClusterConfig{})                    // the plan has checked it
	data, _ := json.Marshal(api.FromDomain(canonical).AsWritten().Values()) // no field can fail
	return textsOf("", valueOrZero[any](data))
}

func textsOf(path string, value any) map[string]string {
	texts := map[string]string{}
	mapTexts(path, value, func(path, text string) string {
		texts[path] = text
		return text
	})
	return texts
}

// mapTexts returns a copy of decoded JSON in which each text is replaced.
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
