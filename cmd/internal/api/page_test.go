package api_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var update = flag.Bool("update", false, "rewrite the generated tables in docs")

const docsDir = "../../../docs/"

// jobPages are the pages with generated tables and example jobs.
var jobPages = []string{"jobs/jobs.md", "fix/hangs.md", "jobs/recipes.md", "reference.md"}

func readPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(docsDir + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestDocTablesMatchCode_golden regenerates everything between `<!-- KIND … -->` and `<!-- end -->` from the
// fields of Job, the option tables and the example schedules. Every field must be documented.
func TestDocTablesMatchCode_golden(t *testing.T) {
	p := page{t: t, documented: map[string]bool{}, firstSet: map[string]string{}}
	for _, name := range jobPages {
		current := readPage(t, name)
		want := regexp.MustCompile(
			`(?s)(<!-- (\w+)([^>]*) -->\n).*?(<!-- end -->)`,
		).ReplaceAllStringFunc(current, func(block string) string {
			head, _, _ := strings.Cut(block, "\n")
			args := strings.Fields(strings.Trim(head, "<!->"))
			return head + "\n" + p.table(args[0], args[1:]) + "<!-- end -->"
		})
		switch {
		case want == current:
		case *update:
			if err := os.WriteFile(docsDir+name, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		default:
			t.Errorf("docs/%s is stale: go test ./cmd/internal/api -run DocTables -update", name)
		}
	}
	_, others, _ := strings.Cut(readPage(t, "reference.md"), "\n## Other spellings\n")
	for _, name := range schema.OtherSpellings() {
		p.documented[name] = true
		if !strings.Contains(others, "\n| `"+name) {
			t.Errorf("the other spellings in docs/reference.md have no row for the field %s", name)
		}
	}
	for field := range reflect.TypeFor[api.Job]().Fields() {
		if name := jsonName(field); name != "-" && !p.documented[name] {
			t.Errorf("docs/reference.md lacks the field %s", name)
		}
	}
}

// TestDocExamplesAreValid_golden checks that every example job is accepted without a warning.
func TestDocExamplesAreValid_golden(t *testing.T) {
	text := ""
	for _, name := range jobPages {
		text += readPage(t, name)
	}
	recipes := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(text, -1)
	names := map[string]bool{}
	for _, recipe := range recipes {
		jobs, err := definition.ParseFile("recipe.yml", []byte(recipe[1]))
		if err != nil {
			t.Error(err)
		}
		for _, d := range jobs {
			if d.Named != nil {
				for _, err := range d.Problems(job.ClusterConfig{}) {
					t.Errorf("%s: %v", d.Name(), err)
				}
				continue
			}
			j, err := d.Job.ToDomain(job.ClusterConfig{})
			if err != nil {
				t.Errorf("%s: %v", d.Job.Name, err)
			}
			if warnings := j.Warnings(job.ClusterConfig{}, time.Now()); len(warnings) > 0 {
				t.Errorf("%s: %q", d.Job.Name, warnings)
			}
			for _, need := range j.Needs {
				if !names[need.Job] {
					t.Errorf("%s: needs %s, which is not defined", d.Job.Name, need.Job)
				}
			}
			names[d.Job.Name] = true
		}
	}
	if len(names) < 9 || len(recipes) < 7 {
		t.Errorf("only %d jobs were read: this test no longer sees the recipes", len(names))
	}
}

// page generates the tables.
type page struct {
	t          *testing.T
	documented map[string]bool   // fields
	firstSet   map[string]string // for the row of an option, the first set whose table has it
}

func (p *page) table(kind string, args []string) string {
	switch kind {
	case "schedules":
		return p.schedules(args)
	case "fields":
		for _, name := range schema.Section(args[0]) {
			p.documented[name] = true
		}
		return p.fields(fieldsNamed[api.Job](schema.Section(args[0])))
	case "named":
		return p.fields(schema.NamedFields(args[0]))
	case "list":
		return p.fields(fieldsNamed[api.Declaration](args))
	case "notice":
		var names []string
		for _, f := range reflect.VisibleFields(reflect.TypeFor[job.Notice]()) {
			names = append(names, "`{{."+f.Name+"}}`")
		}
		return strings.Join(names, " ") + ".\n"
	case "triggers":
		return p.options(option.TriggerSets())
	case "executors":
		return p.options(option.ExecutorSets())
	case "processors":
		return p.options(option.ProcessorSets())
	}
	p.t.Errorf("unknown kind of table %q", kind)
	return ""
}

// schedules lists the example schedules with their descriptions and next due times.
func (p *page) schedules(args []string) string {
	var after time.Time
	var zone string
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		switch name {
		case "from":
			after, _ = time.Parse(time.RFC3339, value)
		case "zone":
			zone = value
		}
	}
	text, err := os.ReadFile("../../../internal/schedule/testdata/examples.txt")
	if err != nil {
		p.t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(text), "\n----")
	table := fmt.Sprintf("| schedule | meaning | next in %s, after %s |\n|---|---|---|\n",
		zone, after.Format("2006-01-02 15:04 UTC"))
	for line := range strings.SplitSeq(head, "\n") {
		if strings.HasPrefix(line, "#") || strings.HasPrefix(line, "words ") {
			continue
		}
		s, err := schedule.Parse(schedule.Spec{
			Text:   line,
			Zone:   zone,
			Name:   "backup",
			Anchor: after.UnixNano(),
		})
		if err != nil {
			p.t.Error(err)
			continue
		}
		var next []string
		for _, o := range s.Preview(after, 1) {
			next = append(next, o.Due.In(s.Zone()).Format("Mon 2006-01-02 15:04:05"))
		}
		table += fmt.Sprintf("| `%s` | %s | %s |\n",
			line, strings.TrimSuffix(s.Describe(), ", "+zone), strings.Join(next, ", "))
	}
	return table
}

// fieldsNamed returns the fields with these JSON names, in the order of the names.
func fieldsNamed[T any](names []string) (found []reflect.StructField) {
	all := reflect.VisibleFields(reflect.TypeFor[T]())
	for _, name := range names {
		found = append(found,
			all[slices.IndexFunc(all, func(f reflect.StructField) bool { return jsonName(f) == name })])
	}
	return found
}

func (p *page) fields(all []reflect.StructField) string {
	table := "| field | meaning | default |\n|---|---|---|\n"
	for _, f := range all {
		table += p.field(f, "")
	}
	return table
}

// field returns the row of a field, or the rows of its subfields.
func (p *page) field(f reflect.StructField, path string) string {
	path += jsonName(f)
	if jsonName(f) == "-" {
		return ""
	}
	doc := schema.Doc(f)
	if doc == "" {
		p.t.Errorf("field %s has no doc tag", path)
	}
	t := f.Type
	if path == "retries" {
		t = reflect.TypeFor[api.Retries]()
	}
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[api.Job]().PkgPath() &&
		t != reflect.TypeFor[api.Time]() && t != reflect.TypeFor[api.Each]() {
		rows := ""
		if t.NumField() > 0 && f.Type.Kind() == reflect.Slice {
			path += "[]"
		} else if f.Type.Kind() == reflect.Map {
			path += ".NAME"
		}
		for field := range t.Fields() {
			rows += p.field(field, path+".")
		}
		return rows
	}
	values := slices.DeleteFunc(strings.Split(f.Tag.Get("enum"), ","), func(v string) bool { return v == "" })
	if len(values) > 0 {
		doc += ". Values: `" + strings.Join(values, "`, `") + "`"
	}
	fallback := ""
	if value := schema.Default(f, path); value != nil {
		fallback = fmt.Sprintf("`%v`", value)
	}
	return fmt.Sprintf("| `%s` | %s | %s |\n", path, doc, fallback)
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// options returns a section for each option set.
func (p *page) options(sets []*option.Set) string {
	text := ""
	for _, set := range sets {
		text += fmt.Sprintf("\n### %s\n\n`%s` %s.", set.Name, set.Name, set.About)
		if set.Later {
			text += " This release does not implement it, but accepts definitions that use it."
		}
		if set.Plugin {
			text += fmt.Sprintf(
				" It is the [plugin](integrate/plugins.md) `orrery-executor-%s`, which comes with the packages and archives.",
				set.Name,
			)
		}
		listed := set.Options
		if set.Name == option.ExecutorShell {
			text += " Its options stand beside `command`. To limit its time, use the job's `timeout`."
			listed = schema.CommandOptions()
		}
		text += "\n\n| option | meaning | type | default |\n|---|---|---|---|\n"
		if set.Name == option.ExecutorShell {
			text += fmt.Sprintf("| `%s` | %s | text |  |\n", api.KeyScript, schema.AboutScript)
		}
		text += p.optionRows(set.Name, listed)
	}
	return text + "\n"
}

// optionRows returns the rows of a set's options. Optional ones that an earlier set has too, such as those for TLS,
// become a link to that set, unless their rows are quicker to read again than to look up.
func (p *page) optionRows(set string, listed []option.Option) (text string) {
	const minSharedBytes = 300
	shared := map[string][]string{} // names, by the earlier set
	sharedBytes := map[string]int{}
	for _, o := range listed {
		if earlier := p.firstSet[optionRow(o)]; earlier != "" && !o.Required {
			shared[earlier] = append(shared[earlier], o.Name)
			sharedBytes[earlier] += len(optionRow(o))
		}
	}
	maps.DeleteFunc(shared, func(earlier string, _ []string) bool { return sharedBytes[earlier] < minSharedBytes })
	for _, o := range listed {
		row := optionRow(o)
		p.firstSet[row] = cmp.Or(p.firstSet[row], set)
		if !slices.Contains(shared[p.firstSet[row]], o.Name) {
			text += row
		}
	}
	for _, earlier := range slices.Sorted(maps.Keys(shared)) {
		text += fmt.Sprintf("\nAs for [`%s`](#%[1]s): `%s`.\n", earlier, strings.Join(shared[earlier], "`, `"))
	}
	return text
}

func optionRow(o option.Option) string {
	fallback := ""
	form := o.Form()
	name := "`" + o.Name + "`"
	if o.Required {
		name += ", required"
	}
	if o.Default != "" {
		fallback = "`" + cmp.Or(o.Short, o.Default) + "`"
	}
	switch {
	case o.Kind == option.KindSwitch: // the page explains these two types once
		form = "boolean"
	case o.Kind == option.KindDuration:
		form = "duration"
	case len(o.Words) > 0:
		form = "`" + strings.Join(o.Words, "`, `") + "`"
	}
	return fmt.Sprintf("| %s | %s | %s | %s |\n", name, o.About, form, fallback)
}
