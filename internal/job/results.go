package job

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// ResultsVariable names the variable with the path of the file to which a command writes its results.
const ResultsVariable = "ORRERY_RESULTS"

var isResultName = regexp.MustCompile(`^[A-Za-z_][\w.-]*$`)

// ParseResults parses the content of that file: lines of name=value, or one JSON object. Blank
// lines and spaces around values are ignored; of several lines for a name, the last counts. The
// error has code Invalid, and shows no value.
func ParseResults(content []byte) (results map[string]string, err error) {
	return ParseResultsUpTo(content, MaxValueBytes)
}

// MaxResultsWithList is the size in bytes of the results from which a job takes its items. Each item has four more
// bytes for its quotes and separator.
const MaxResultsWithList = MaxValueBytes + MaxListBytes + 4*MaxItems

// ParseResultsUpTo is ParseResults with another limit in bytes than MaxValueBytes.
func ParseResultsUpTo(content []byte, limit int) (results map[string]string, err error) {
	if len(content) > limit {
		return nil, resultsTooLong(limit)
	}
	if bytes.HasPrefix(bytes.TrimSpace(content), []byte("{")) {
		if results, err = parseValues(content); err != nil {
			return nil, check.Invalidf("results: %v", err)
		}
	} else {
		for i, line := range strings.Split(string(content), "\n") {
			name, value, found := strings.Cut(line, "=")
			if name = strings.TrimSpace(name); found && isResultName.MatchString(name) {
				results = withEntry(results, name, strings.TrimSpace(value))
			} else if found || name != "" {
				return nil, check.Invalidf(
					"results: line %d: expected name=value; for values of several lines, write one JSON object",
					i+1,
				)
			}
		}
	}
	if err := checkResults(results, limit); err != nil {
		return nil, err
	}
	return results, nil
}

func resultsTooLong(limit int) error {
	return check.Invalidf("results: too long: they may total at most %d bytes; hand on a reference to the data instead",
		limit)
}

// CheckResults checks the names, number and size of results. The error has code Invalid.
func CheckResults(results map[string]string) error { return checkResults(results, MaxValueBytes) }

// CheckReportedResults is CheckResults for what a member reports: that may hold a list, and masks may have
// made it longer.
func CheckReportedResults(results map[string]string) error {
	return checkResults(results, 2*MaxResultsWithList)
}

func checkResults(results map[string]string, limit int) error {
	switch {
	case len(results) > MaxValues:
		return check.Invalidf("results: %d values: must be at most %d", len(results), MaxValues)
	case sizeOf(results) > limit:
		return resultsTooLong(limit)
	}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		if !isResultName.MatchString(name) {
			return check.Invalidf(
				"result %s: expected a name of ASCII letters, digits, '_', '-' and '.' that begins with a letter",
				check.Quote(name),
			)
		}
		if err := checkValueText("result "+name, results[name]); err != nil {
			return err
		}
	}
	return nil
}

func sizeOf(values map[string]string) (size int) {
	for name, value := range values {
		size += len(name) + len(value)
	}
	return size
}

// MergeResults turns the results of several members into one JSON object for each name, such as
// {"web1":"80"}. It takes members in the order of their names, and leaves out those whose results
// would exceed MaxValues or MaxValueBytes.
func MergeResults(byMember map[string]map[string]string) (merged map[string]string, leftOut []string) {
	for _, member := range slices.Sorted(maps.Keys(byMember)) {
		with := maps.Clone(merged)
		for name, value := range byMember[member] {
			open := "{"
			if object := with[name]; object != "" {
				open = object[:len(object)-1] + ","
			}
			with = withEntry(with, name, open+string(toJSON(member)+":"+toJSON(value))+"}")
		}
		if len(with) > MaxValues || sizeOf(with) > MaxValueBytes {
			leftOut = append(leftOut, member)
		} else {
			merged = with
		}
	}
	return merged, leftOut
}

// maxHiddenBytes bounds the paths and values that HideResults returns. A secret in JSON counts again for each level
// around it.
const maxHiddenBytes = 4 * MaxValueBytes

// HideResults returns results as they may be shown, and by path the values that differ there: whole results first, then
// their parts, up to 100. secret are the paths of results that are secret although mask does not know them. mask
// replaces the secrets that it knows, and more.
func HideResults(
	results map[string]string, secret []string, mask func(text string, more []string) string,
) (shown, hidden map[string]string) {
	var more []string
	for _, path := range secret {
		if text, found := valueAt(results, path); found {
			more = append(more, text)
		}
	}
	for name, text := range results {
		shown = withEntry(shown, mask(name, nil), mask(text, more))
	}
	for _, path := range secret {
		if text, _ := valueAt(shown, path); text != "" && text != option.Redacted && resultOf(results, path) != "" {
			// It is too short to be masked.
			shown[resultOf(results, path)] = option.Redacted
		}
	}
	type part struct{ path, text string }
	var parts []part
	add := func(prefix string, values map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			path := prefix + name
			if text, found := valueAt(shown, path); (!found || text != values[name]) && mask(path, more) == path {
				parts = append(parts, part{path, values[name]})
			}
		}
	}
	add("", results)
	for i, size := 0, 0; i < min(len(parts), 2*MaxValues); i++ {
		if size += len(parts[i].path) + len(parts[i].text); size > maxHiddenBytes {
			break
		}
		hidden = withEntry(hidden, parts[i].path, parts[i].text)
		add(parts[i].path+".", elementsOf([]byte(parts[i].text)))
	}
	return shown, hidden
}
