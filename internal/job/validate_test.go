package job

import (
	"encoding"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

var update = flag.Bool("update", false, "rewrite the expected output of the text tests under testdata")

func firstDifference(want, got string) string {
	a, b := strings.Split(want, "\n"), strings.Split(got, "\n")
	for i := range a {
		if i >= len(b) || a[i] != b[i] {
			return fmt.Sprintf("line %d\n  text: %s\n  code: %s",
				i+1, a[i], strings.Join(b[min(i, len(b)-1):min(i+1, len(b))], ""))
		}
	}
	return fmt.Sprintf("the code says more than %d lines", len(a))
}

func validJob() Job {
	return Job{Name: "backup", Schedule: "0 30 2 * * *", Executor: option.ExecutorShell}
}

func runValidateText(t *testing.T, text string) string {
	var blocks []string
	for block := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		head, _, _ := strings.Cut(block, "\n----")
		subject := struct {
			Job
			Cluster ClusterConfig
		}{Job: validJob()}
		var err error
		for line := range strings.SplitSeq(head, "\n") {
			path, value, _ := strings.Cut(line, " ")
			if err == nil && !strings.HasPrefix(line, "#") {
				err = set(reflect.ValueOf(&subject).Elem(), path, value)
			}
		}
		if err == nil {
			err = subject.Validate(subject.Cluster)
		}
		answer := "ok"
		if err != nil {
			answer = err.Error()
		}
		if (err != nil && check.CodeOf(err) != check.Invalid) || strings.ContainsAny(answer, "\n") {
			t.Errorf("%s\ngot %q with code %s; want one line with code invalid", head, answer, check.CodeOf(err))
		}
		field := check.FieldOf(err)
		if err != nil &&
			(field == "" || (!check.IsMissing(err) && field.Head() != check.FieldOfAnswer(answer).Head())) {
			t.Errorf("%s\ngot %q with the field %q; want the one that the text begins with", head, answer, field)
		}
		blocks = append(blocks, head+"\n----\n"+answer+"\n")
	}
	return strings.Join(blocks, "\n")
}

// set writes a value into the field of a struct that a path such as retry.backoff.max
// names. Only what the field's own reader refuses is an error.
func set(into reflect.Value, path, value string) error {
	name, rest, nested := strings.Cut(path, ".")
	name, key, indexed := strings.Cut(strings.TrimSuffix(name, "]"), "[")
	field := into.FieldByNameFunc(func(f string) bool {
		return strings.EqualFold(f, strings.ReplaceAll(name, "_", ""))
	})
	switch {
	case !field.IsValid():
		panic("no field " + path)
	case nested:
		return set(field, rest, value)
	case indexed:
		setKeys(field, key, value)
		return nil
	}
	switch f := field.Addr().Interface().(type) {
	case *time.Duration:
		*f = must(time.ParseDuration(value))
	case *time.Time:
		*f = must(time.Parse(time.RFC3339, value))
	case *[]Need:
		job, on, _ := strings.Cut(value, " ")
		need := Need{Job: repeated(job)}
		err := set(reflect.ValueOf(&need).Elem(), "on", on)
		*f = append(*f, need)
		return err
	case *string:
		*f = repeated(value)
	case *int:
		*f = must(strconv.Atoi(value))
	default:
		if n, err := strconv.Atoi(value); err == nil {
			field.SetUint(uint64(n))
			return nil
		}
		return f.(encoding.TextUnmarshaler).UnmarshalText([]byte(value))
	}
	return nil
}

func setKeys(field reflect.Value, key, value string) {
	count := 1
	if key == "#" {
		value, key, _ = strings.Cut(value, "*")
		count, key = must(strconv.Atoi(key)), "#"
	}
	if field.Kind() == reflect.Map && field.IsNil() {
		field.Set(reflect.MakeMap(field.Type()))
	}
	for i := range count {
		name := repeated(key)
		if key == "#" {
			name = fmt.Sprint(key, i)
		}
		switch f := field.Addr().Interface().(type) {
		case *map[string]string:
			(*f)[name] = repeated(value)
		case *map[string]map[string]string:
			(*f)[name] = map[string]string{"option": repeated(value)}
		case *[]Need:
			*f = append(*f, Need{Job: fmt.Sprint(value, i)})
		}
	}
}

// repeated reads a text: "as in Go", or a*3.
func repeated(text string) string {
	if plain, err := strconv.Unquote(text); err == nil {
		return plain
	}
	if unit, times, ok := strings.Cut(text, "*"); ok {
		if n, err := strconv.Atoi(times); err == nil {
			return strings.Repeat(unit, n)
		}
	}
	return text
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// TestValidateText_golden runs testdata/validate: blocks of lines "field value", ----, the error
// or ok. The lines are written into a valid job, or with cluster. into the settings.
//
//	retry.backoff.max 5s      by path
//	tags[role] web:2          into a map
//	needs extract failure     one more
//	overlap 9                 a number that stands for no word
//	description "a\xff"       as in Go
//	name a*200                the same again and again
//	tags[#] x*70              that many, x at #0 to #69; needs[#] likewise
func TestValidateText_golden(t *testing.T) {
	files, err := filepath.Glob("testdata/validate/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no text tests: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			given, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := runValidateText(t, string(given))
			switch {
			case got == string(given):
			case *update:
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("%s is out of date; check the difference, then run with -update\n%s",
					file, firstDifference(string(given), got))
			}
		})
	}
}

func TestDefaults(t *testing.T) {
	cfg := ClusterConfig{Zone: "Europe/Berlin"}
	explicit := Job{
		Name: "backup", Schedule: "0 30 2 * * *", Timezone: "Europe/Berlin", Executor: "shell",
		MisfireWindow: 24 * time.Hour, MisfireMax: 100,
		Retry:     Retry{Backoff: Backoff{Initial: 5 * time.Second, Factor: 2000, Max: 5 * time.Minute, Jitter: 100}},
		KillGrace: 10 * time.Second, Delivery: DeliveryExclusive, History: 100,
	}
	tests := map[string]struct {
		edit func(given, want *Job)
	}{
		"what was not given": {func(given, want *Job) {}},
		"a queue holds one": {func(given, want *Job) {
			given.Overlap = OverlapQueue
			want.Overlap = OverlapQueue
			want.QueueLimit = 1
		}},
		"http is delivered at least once": {func(given, want *Job) {
			given.Executor = "http"
			want.Executor = "http"
			want.Delivery = DeliveryAtLeastOnce
		}},
		"an unknown executor is exclusive": {func(given, want *Job) {
			given.Executor = "kafka"
			want.Executor = "kafka"
		}},
		"a longer first delay is the longest too": {func(given, want *Job) {
			given.Retry.Backoff.Initial = time.Hour
			want.Retry.Backoff.Initial = time.Hour
			want.Retry.Backoff.Max = time.Hour
		}},
		"a shorter longest delay is the first too": {func(given, want *Job) {
			given.Retry.Backoff.Max = time.Second
			want.Retry.Backoff.Initial = time.Second
			want.Retry.Backoff.Max = time.Second
		}},
		"the schedule's own zone is not contradicted": {func(given, want *Job) {
			given.Schedule = " TZ=Asia/Tokyo 0 2 * * *"
			want.Schedule = given.Schedule
			want.Timezone = ""
		}},
		"no jitter stays none": {func(given, want *Job) {
			given.Retry.Backoff.Jitter = -1
			want.Retry.Backoff.Jitter = -1
		}},
		"what was given stays": {func(given, want *Job) {
			given.Timezone = "UTC"
			given.MisfireWindow = 1
			given.MisfireMax = 2
			given.KillGrace = 3
			given.History = 4
			given.Overlap = OverlapQueue
			given.QueueLimit = 5
			given.Delivery = DeliveryAtLeastOnce
			retry := want.Retry
			*want = *given
			want.Retry = retry
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			given, want := validJob(), explicit
			test.edit(&given, &want)
			got := given.WithDefaults(cfg)
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			if again := got.WithDefaults(ClusterConfig{Zone: "Asia/Tokyo"}); !reflect.DeepEqual(again, got) {
				t.Errorf("the second time, under another zone: got %+v\nwant %+v", again, got)
			}
			if err := given.Validate(cfg); err != nil {
				t.Errorf("not valid: %v", err)
			}
		})
	}
}

// The result depends neither on whether defaults are explicit nor on map order.
func TestValidateSeesThroughDefaults(t *testing.T) {
	number := rapid.SampledFrom([]int{-1, 0, 0, 0, 1, 1000, 1_000_000})
	span := rapid.SampledFrom([]time.Duration{-1, 0, 0, 0, 1, time.Second, time.Hour})
	tags := rapid.MapOf(
		rapid.StringOf(rapid.SampledFrom([]rune("ab\xff"))),
		rapid.SampledFrom([]string{"web", "web:2", "web:0", "web:x"}),
	)
	rapid.Check(t, func(t *rapid.T) {
		j := validJob()
		j.Overlap = Overlap(rapid.IntRange(0, 4).Draw(t, "overlap"))
		j.QueueLimit = number.Draw(t, "a")
		j.MaxParallel = number.Draw(t, "b")
		j.MisfireMax = number.Draw(t, "c")
		j.History = number.Draw(t, "d")
		j.Retry = Retry{
			Max: number.Draw(t, "max"),
			Backoff: Backoff{
				span.Draw(t, "initial"), number.Draw(t, "factor"), span.Draw(t, "longest"), number.Draw(t, "jitter"),
			},
		}
		j.KillGrace, j.MisfireWindow = span.Draw(t, "grace"), span.Draw(t, "window")
		j.Tags = tags.Draw(t, "tags")
		cfg := ClusterConfig{LostAfter: span.Draw(t, "lost after")}
		asGiven := fmt.Sprint(j.Validate(cfg))
		if explicit := fmt.Sprint(j.WithDefaults(cfg).Validate(cfg)); explicit != asGiven {
			t.Fatalf("explicit: %s\nas given: %s", explicit, asGiven)
		}
		j.Tags = maps.Clone(j.Tags)
		if again := fmt.Sprint(j.Validate(cfg)); again != asGiven {
			t.Fatalf("first:  %s\nsecond: %s", asGiven, again)
		}
	})
}

func TestNamesOfAnyScript(t *testing.T) {
	for name, want := range map[string]string{ // a part of the error; "": accepted
		"größe":                 "",
		"резервная-копия":       "",
		"バックアップ.日次":             "",
		"每日备份2":                 "",
		"नकल":                   "",
		"การสำรอง":              "",
		"نسخة_٣":                "",
		"Sauvegarde-été":        "",
		"cafe\u0301":            `write "café"`,
		"ｂａｃｋｕｐ１":               `write "backup1"`,
		"ﬁles":                  `write "files"`,
		"a\u200bb":              `'\u200b' at byte 1 is not allowed`,
		"\u0301a":               `at byte 0 is not allowed`,
		"a-\u0301":              `at byte 2 is not allowed`,
		"a\u3164":               `at byte 1 is not allowed`,
		"☂":                     `'☂' at byte 0 is not allowed`,
		"日 次":                   `' ' at byte 3 is not allowed`,
		"a／b":                   `'／' at byte 1 is not allowed`,
		"a\u202eb":              `at byte 1 is not allowed`,
		"\xff":                  `0xff at byte 0 is not allowed`,
		strings.Repeat("日", 43): `must be at most 128`,
	} {
		job := validJob()
		job.Name = name
		err := job.Validate(ClusterConfig{})
		if (want == "" && err != nil) ||
			(want != "" && (check.CodeOf(err) != check.Invalid || !strings.Contains(err.Error(), want))) {
			t.Errorf("%q: %v; want %q", name, err, want)
		}
	}
}

func TestMixedScriptsWarn(t *testing.T) {
	for name, want := range map[string]string{
		"backup": "", "резервная-backup": "", "отчётPDF": "", "αβγ-test": "",
		"bаckup":       `name: "bаckup" mixes scripts: some of its letters are Cyrillic look-alikes`,
		"nightly-Αpi":  `name: "Αpi" mixes scripts: some of its letters are Greek look-alikes`,
		"копия-Pесурс": `name: "Pесурс" mixes scripts: some of its letters are Latin look-alikes`,
	} {
		job := validJob()
		job.Name = name
		job.ExecutorConfig = map[string]string{"command": "date"}
		if got := strings.Join(job.Warnings(ClusterConfig{}, time.Time{}), "\n"); got != want {
			t.Errorf("%q: %q; want %q", name, got, want)
		}
	}
}

func TestAJobThatIsNeverDueAgain(t *testing.T) {
	now := time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)
	for schedule, warned := range map[string]bool{
		"@at 2027-01-31T07:59:55Z":          false,
		"@at 2027-01-31T07:00:00Z":          true,
		"@at 2027-02-01T00:00:00Z":          false,
		"@after 2027-01-31T07:00:00Z <PT2H": false,
		"@manually":                         false,
		"@reboot":                           false,
		"0 0 12 1 1 ? 2026":                 true,
		"@daily":                            false,
	} {
		job := validJob()
		job.Schedule = schedule
		got := strings.Contains(strings.Join(job.Warnings(ClusterConfig{}, now), "\n"), "never due again")
		if got != warned {
			t.Errorf("%s: warned %v", schedule, got)
		}
	}
}
