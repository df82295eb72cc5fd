package definitions

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// An export applies unchanged, in both formats and with Windows encodings.
func TestExportRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := make([]api.Job, rapid.IntRange(1, 3).Draw(t, "jobs"))
		for i := range want {
			draw(t, reflect.ValueOf(&want[i]).Elem(), "job")
			want[i].Name = fmt.Sprint(i, want[i].Name) // unique

			// Files have these in parallel and stop_after.
			want[i].Canary = nil
			want[i].StopAfterPercent = 0
			if want[i].Concurrency == "allow" {
				want[i].Concurrency = ""
			}
		}
		for _, format := range []string{"yaml", "json"} {
			var file bytes.Buffer
			if err := Export(&file, format, api.KeysDkron, want); err != nil {
				t.Fatal(err)
			}
			for _, saved := range []string{file.String(), "\ufeff" + strings.ReplaceAll(file.String(), "\n", "\r\n")} {
				read, err := Read(strings.NewReader(saved), []string{"-"})
				if err != nil {
					t.Fatalf("%v, of\n%s", err, saved)
				}
				wanted, err := read.declaration("", true, false)
				if diff := cmp.Diff(want, wanted.Jobs, cmpopts.EquateEmpty()); err != nil || diff != "" {
					t.Fatalf("%v (-want +got):\n%s\nof\n%s", err, diff, saved)
				}
			}
		}
	})
}

func TestFoldersWithLinksAndCapitals(t *testing.T) {
	folder, other := t.TempDir(), t.TempDir()
	for path, name := range map[string]string{
		filepath.Join(folder, "B.YML"): "b",
		filepath.Join(other, "c.yaml"): "c",
	} {
		err := os.WriteFile(path, []byte("name: "+name+"\nschedule: '@daily'\nexecutor: a-plugin\n"), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, to := range map[string]string{"linked": other, "loop": folder} {
		if err := os.Symlink(to, filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
	all, err := Read(nil, []string{folder})
	if err != nil || len(all.Jobs) != 2 || all.Jobs[0].Job.Name != "b" || all.Jobs[1].Job.Name != "c" {
		t.Errorf("%v, %v", all, err)
	}
}

// draw fills every field of a job definition with random values.
func draw(t *rapid.T, v reflect.Value, name string) {
	switch value := v.Addr().Interface().(type) {
	case *api.Time:
		if rapid.Bool().Draw(t, name) {
			value.Time = time.Unix(
				rapid.Int64Range(0, 4e9).Draw(t, name),
				rapid.Int64Range(0, 999_999_999).Draw(t, name),
			).UTC()
		}
		return
	case *api.Duration:
		*value = api.Duration(rapid.Int64Range(0, 1e16).Draw(t, name))
		return
	case *api.DurationOrDefault:
		*value = api.DurationOrDefault(rapid.Int64Range(0, 1e16).Draw(t, name))
		return
	case *api.Amount: // a number loses its leading zeros
		*value = api.Amount(fmt.Sprint(
			rapid.Int64Min(0).Draw(t, name),
			rapid.SampledFrom([]string{"", "GB", " MiB"}).Draw(t, name),
		))
		return
	case *api.Each:
		shards := rapid.IntRange(1, job.MaxItems).Draw(t, name)
		*value = rapid.SampledFrom([]api.Each{
			{Shards: shards},
			{Name: "n", Shards: shards},
			{Name: "n", From: "a." + nasty.Draw(t, name)},
			{Name: "n", List: rapid.SliceOfN(nasty, 0, 3).Draw(t, name)},
		}).Draw(t, name)
		return
	case *api.Steps:
		*value = rapid.SampledFrom([]api.Steps{nil, {"3"}, {"10%"}, {"1", "25%"}}).Draw(t, name)
		return
	case *api.Threshold:
		*value = rapid.SampledFrom([]api.Threshold{"", "3", "10%"}).Draw(t, name)
		return
	case *api.CountOrDefault:
		// An explicit 0, or any number.
		*value = api.CountOrDefault(rapid.OneOf(rapid.Just(job.NoHistory), rapid.IntRange(0, 1<<31-1)).Draw(t, name))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Tag.Get("readOnly") == "" && f.Tag.Get("json") != "-" {
				draw(t, v.Field(i), name+"."+f.Name)
			}
		}
	case reflect.Pointer:
		if rapid.Bool().Draw(t, name) {
			v.Set(reflect.New(v.Type().Elem()))
			draw(t, v.Elem(), name)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		keys := rapid.SliceOfNDistinct(nasty, 0, 3, rapid.ID).Draw(t, name)
		for _, key := range keys {
			item := reflect.New(v.Type().Elem()).Elem()
			draw(t, item, name+"."+key)
			v.SetMapIndex(reflect.ValueOf(key), item)
		}
		if params, ok := v.Interface().(api.Params); ok {
			params.SetOrder(keys)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), rapid.IntRange(0, 2).Draw(t, name), 2))
		for i := range v.Len() {
			draw(t, v.Index(i), name)
		}
	case reflect.String:
		v.SetString(nasty.Draw(t, name))
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, name))
	case reflect.Int:
		v.SetInt(rapid.Int64().Draw(t, name))
	case reflect.Float64:
		v.SetFloat(rapid.Float64().Draw(t, name))
	default:
		t.Fatalf("%s is a %s, which this test cannot generate yet", name, v.Type())
	}
}

// nasty are texts that encoders and parsers tend to mangle.
var nasty = rapid.OneOf(
	rapid.SampledFrom([]string{
		"", "07", "1.10", "+491701234567", "on", "No", "~", "null", "1e3", "0x1F", "2026-10-25", "12:30:00", "1_000",
		"*/5 * * * *", "@daily", "! a", "a: b", "a #b", "{{.X}}", "[ -f x ]",
		"\"a\" b", "'", "a\tb", "\ta", "a\nb", "a\n\n b \n", "\r\n", "a\r", "\\n", "\x00", "\u00a0", "\u2028", "\ufeff",
		"🚀", "“a”", "<&>",
	}),
	rapid.StringOf(rapid.SampledFrom([]rune("a0 :#-\n\t'\"\\,[]{}|>&*!%@`~?=\u00a0\r.é"))),
	rapid.String(),
)
