package schema_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"io/fs"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/job"
)

var update = flag.Bool("update", false, "rewrite the schema in docs")

const repository = "../../../../"

func TestTheSchemaInDocsIsCurrent_golden(t *testing.T) {
	const file = repository + "docs/" + schema.File
	if *update {
		if err := os.WriteFile(file, schema.JSON(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if kept, _ := os.ReadFile(file); !bytes.Equal(kept, schema.JSON()) {
		t.Errorf("docs/%s is stale: go test ./cmd/internal/api/schema -update", schema.File)
	}
}

// published reads the schema as a validator does.
func published(t *testing.T) *jsonschema.Resolved {
	t.Helper()
	var s jsonschema.Schema
	if err := json.Unmarshal(schema.JSON(), &s); err != nil {
		t.Fatal(err)
	}
	resolved, err := s.Resolve(&jsonschema.ResolveOptions{ValidateDefaults: true})
	if err != nil {
		t.Fatal(err)
	}
	return resolved
}

// validate returns the first error of the schema in the documents of a text.
func validate(s *jsonschema.Resolved, text string) error {
	documents, err := yaml.Parse([]byte(text))
	for i := 0; err == nil && i < len(documents); i++ {
		var value untyped
		if err = documents[i].Decode(&value); err == nil {
			err = s.Validate(value.any)
		}
	}
	return err
}

// untyped is a value with the types that YAML gives it.
type untyped struct{ any }

func (u *untyped) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &u.any) }

// read returns how many definitions Orrery finds in a text, and their first error.
func read(text string) (int, error) {
	all, err := definition.ParseFile("file.yml", []byte(text))
	for _, d := range all {
		if problems := d.Problems(job.ClusterConfig{}); err == nil && len(problems) > 0 {
			err = problems[0]
		}
	}
	return len(all), err
}

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// Every file and every example in the repository that Orrery accepts fits the schema.
func TestRealDefinitionsFit(t *testing.T) {
	s := published(t)
	files := os.DirFS(repository)
	count := 0
	for _, folder := range []string{"cmd", "deploy", "docs"} {
		err := fs.WalkDir(files, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !slices.Contains([]string{".yml", ".yaml", ".json", ".md"}, path.Ext(name)) {
				return err
			}
			content, err := fs.ReadFile(files, name)
			texts := []string{string(content)}
			if path.Ext(name) == ".md" {
				texts = nil
				for _, block := range yamlBlock.FindAllStringSubmatch(string(content), -1) {
					texts = append(texts, block[1])
				}
			}
			for _, text := range texts {
				if n, refused := read(text); n > 0 && refused == nil {
					count += n
					if err := validate(s, text); err != nil {
						t.Errorf("%s: %v", name, err)
					}
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d definitions", count)
	if count < 100 {
		t.Error("this test no longer finds the definitions")
	}
}

func TestTheSchemaAgreesWithTheReader(t *testing.T) {
	const body = "name: a\nschedule: '@daily'\ncommand: ls\n"
	const call = "name: a\nschedule: '@daily'\nexecutor: http\n"
	exported, err := json.Marshal(api.FromDomain(job.Job{
		Name:           "a",
		Schedule:       "@daily",
		Executor:       "shell",
		ExecutorConfig: map[string]string{"command": "ls"},
	}))
	if err != nil {
		t.Fatal(err)
	}
	cases := map[string]struct {
		text  string
		wrong string // part of the schema's error; "": both accept the text
	}{
		"what the API returns": {string(exported), ""},
		"no document":          {"# nothing\n---\n", ""},
		"only anchors":         {"x-common: &c {retries: 1}", ""},
		"a list with anchors":  {"x-common: &c {command: ls}\njobs:\n- {<<: *c, name: a, schedule: '@daily'}\n- {resource: db, capacity: 2GB}", ""},
		"keys without values":  {body + "retry:\noverlap:\ntags:\nneeds:\ntimeout:\nretries:", ""},
		"text without quotes": {
			"name: 2027\nschedule: '@daily'\ncommand: true\ntags: {server: true, rack: 4}", "",
		},
		"several schedules":          {"name: a\ncommand: ls\nschedule: ['@daily', '0 12 * * *']", ""},
		"zero without a unit":        {body + "kill_grace: 0", ""},
		"one word for a list":        {body + "days: {except: SUN}\nnotify: {when: failure}", ""},
		"dates with names":           {"calendar: c\ndates:\n- 2027-05-06: Ascension\n- 12-25 Christmas", ""},
		"a pause of jobs":            {"pause: p\njobs: [a]\nscope: shop", ""},
		"a scope":                    {"scope: shop\nrun_as: shop\nread: ['*']", ""},
		"a plugin's options":         {"name: a\nschedule: '@daily'\nexecutor: mine\nexecutor_config: {any: [1]}", ""},
		"options beside a command":   {body + "executor_config: {env: {A: b}, mem_limit_kb: 1000, project: p}", ""},
		"the keys of a command":      {body + "env: {A: b}\ncwd: /\nshell: auto", ""},
		"an executor's key":          {"name: a\nschedule: '@daily'\nhttp: {url: 'http://h/'}", ""},
		"an unknown option below it": {"name: a\nschedule: '@daily'\nhttp: {url: 'http://h/', cwd: /}", "cwd"},
		"the long form of retries":   {body + "retries: {count: 2, member: same, backoff: {max: 1m}}", ""},
		"an unknown key in it":       {body + "retries: {node: same}", "node"},
		"the quota of executions":    {"scope: shop\nrun_as: shop\nquotas: {executions: 2}", ""},
		"an unknown key":             {body + "retrys: 1", "retrys"},
		"an unknown key below":       {body + "retry: {backoff: {start: 1s}}", "start"},
		"an unknown key in a list":   {"- {name: a, command: ls, needs: [{job: b, when: success}]}", "when"},
		"an unknown key under jobs":  {"jobs:\n- {name: a, command: ls, cron: '@daily'}", "cron"},
		"no name":                    {"schedule: '@daily'\ncommand: ls", "name"},
		"an unknown word":            {body + "overlap: never", "overlap"},
		"an unknown word in a list":  {body + "notify: {when: [failed]}", "when"},
		"an unknown word for a list": {body + "notify: {when: failed}", "when"},
		"a duration without a unit":  {body + "timeout: 30", "timeout"},
		"a negative count":           {body + "retries: -1", "retries"},
		"a list in place of a need":  {body + "needs: [[b]]", "needs"},
		"a need without a job":       {body + "needs: [{on: failure}]", "job"},
		"another executor's option":  {call + "executor_config: {url: 'http://h/', cwd: /}", "cwd"},
		"a missing option":           {call + "executor_config: {method: GET}", "url"},
		"a command's unknown option": {body + "executor_config: {dir: /}", "dir"},
		"a broker's unknown option": {
			"name: a\ncommand: ls\ntriggers: [{nats: {url: 'nats://h', subject: s, topic: t}}]", "topic",
		},
		"a processor's unknown key": {body + "processors: {files: {dir: /}}", "dir"},
		"a key of another kind":     {"calendar: c\ndates: [12-25]\ncapacity: 1", "capacity"},
	}
	s := published(t)
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if _, err := read(c.text); (err == nil) != (c.wrong == "") {
				t.Errorf("the reader says %v", err)
			}
			err := validate(s, c.text)
			if (err == nil) != (c.wrong == "") || (err != nil && !strings.Contains(err.Error(), c.wrong)) {
				t.Errorf("the schema says %v, want %q", err, c.wrong)
			}
		})
	}
}

// eachKey calls fn for every key that the schema describes, at any depth.
func eachKey(s *jsonschema.Schema, fn func(key string, value *jsonschema.Schema)) {
	if s == nil {
		return
	}
	for key, value := range s.Properties {
		fn(key, value)
		eachKey(value, fn)
	}
	for _, inner := range s.Definitions {
		eachKey(inner, fn)
	}
	eachKey(s.Items, fn)
	eachKey(s.AdditionalProperties, fn)
}

func TestEveryFieldOfAJobIsThere(t *testing.T) {
	job := published(t).Schema().Definitions[api.KindJob]
	for _, f := range reflect.VisibleFields(reflect.TypeFor[api.Job]()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "-" && job.Properties[name] == nil {
			t.Errorf("%s is in none of the sections", name)
		}
	}
}

var (
	heading     = regexp.MustCompile(`(?m)^(#+) (.*)$`)
	notInAnchor = regexp.MustCompile(`[^a-z0-9 -]`)
)

// section returns the text that a link into docs leads to, up to the next heading of the same level.
func section(t *testing.T, url string) string {
	name, anchor, _ := strings.Cut(path.Base(url), "#")
	content, err := os.ReadFile(repository + "docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range heading.FindAllStringSubmatch(string(content), -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(found[2]), ""), " ", "-") == anchor {
			_, below, _ := strings.Cut(string(content), "\n"+found[0]+"\n")
			text, _, _ := strings.Cut(below, "\n"+found[1]+" ")
			return text
		}
	}
	return ""
}

func TestEachKeyLinksToWhereItIsExplained(t *testing.T) {
	linked := 0
	eachKey(published(t).Schema(), func(key string, value *jsonschema.Schema) {
		url, _ := value.Extra["x-reference"].(string)
		if url == "" && (value.Ref != "" || value.Extra["doNotSuggest"] == true) {
			return
		}
		linked++
		if url == "" || !regexp.MustCompile("[`.]"+regexp.QuoteMeta(key)+"[`.[:]").MatchString(section(t, url)) {
			t.Errorf("%s is not explained at %q", key, url)
		}
	})
	if linked < 200 {
		t.Errorf("only %d keys were seen", linked)
	}
}

func TestADefaultThatIsDescribedIsMarked(t *testing.T) {
	eachKey(published(t).Schema(), func(key string, value *jsonschema.Schema) {
		described := value.Default != nil && strings.Contains(strings.ToLower(value.Description), "default:")
		if marked := value.Extra["x-default-described"] == true; marked != described {
			t.Errorf("%s: describedDefaults says %t, but its description is %q", key, marked, value.Description)
		}
	})
}
