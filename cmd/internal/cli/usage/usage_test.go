package usage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestReleaseIdentifiesTheCommit(t *testing.T) {
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef0123"}}
	for _, c := range []struct {
		module   string
		settings []debug.BuildSetting
		want     string // after the version number
	}{
		{"v" + Version, nil, ""},
		{"v" + Version + "+dirty", revision, "+dirty"},
		{"v9.0.0-rc.1", nil, "+v9.0.0-rc.1"},
		{"v0.0.0-20270131120000-0123456789ab", nil, "+20270131120000.0123456789ab"},
		{"v1.0.1-0.20270131120000-0123456789ab+dirty", revision, "+20270131120000.0123456789ab.dirty"},
		{"(devel)", revision, "+devel.0123456789ab"},
		{"", nil, "+devel"},
	} {
		got := releaseOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings})
		if got != Version+c.want {
			t.Errorf("module version %q: got %s, want %s", c.module, got, Version+c.want)
		}
	}
}

func TestChangelogStartsWithVersion(t *testing.T) {
	text, err := os.ReadFile("../../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	top := regexp.MustCompile(`(?m)^## (\S+)(.*)$`).FindSubmatch(text)
	date := regexp.MustCompile(`^ \((unreleased|\d{4}-\d\d-\d\d)\)$`)
	if top == nil || string(top[1]) != Version || !date.Match(top[2]) {
		t.Errorf("CHANGELOG.md begins with %q, want ## %s (unreleased), or its date", top, Version)
	}
}

func TestPackagesUseVersion(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		longtest.Missing(t, "checkout", err)
	}
	out, err := exec.Command("../../../../deploy/version").Output()
	if number, _, _ := strings.Cut(strings.TrimSpace(string(out)), "+"); err != nil || number != Version {
		t.Errorf("deploy/version printed %q, %v; want %s", out, err, Version)
	}
}

func TestFailedWriteCancelsCommand(t *testing.T) {
	var wrote []error
	root := func(fail error) *cobra.Command {
		return &cobra.Command{
			Use:           "x",
			SilenceErrors: true,
			SilenceUsage:  true,
			RunE: func(cmd *cobra.Command, args []string) error {
				text, _ := io.ReadAll(cmd.InOrStdin())
				for range 2 {
					_, err := fmt.Fprint(cmd.OutOrStdout(), args, string(text))
					wrote = append(wrote, err)
				}
				fmt.Fprint(cmd.ErrOrStderr(), "complains")
				if wrote[0] != nil {
					<-cmd.Context().Done()
				}
				return fail
			},
		}
	}
	var out, complaint bytes.Buffer
	err := Execute(t.Context(), root(io.ErrNoProgress), []string{"a"}, strings.NewReader("in"), &out, &complaint)
	if err != io.ErrNoProgress || out.String() != "[a]in[a]in" || complaint.String() != "complains" {
		t.Errorf("%v, wrote %q and %q", err, &out, &complaint)
	}
	wrote = nil
	var full fullOnce
	if err := Execute(
		t.Context(), root(nil), nil, strings.NewReader(""), &full, &complaint,
	); !errors.Is(err, io.ErrShortWrite) || wrote[0] == nil || wrote[1] == nil || full.Len() > 0 {
		t.Errorf("%v, the command's writes returned %v, and %q was written after the failure", err, wrote, &full)
	}
}

// fullOnce is a disk that is full for the first write only.
type fullOnce struct {
	bytes.Buffer
	was bool
}

func (f *fullOnce) Write(b []byte) (int, error) {
	if !f.was {
		f.was = true
		return 0, io.ErrShortWrite
	}
	return f.Buffer.Write(b)
}

func TestLinkerOverridesRelease(t *testing.T) {
	if got := Release("v1"); got != "v1" {
		t.Errorf("%s, though the linker set v1", got)
	}
}

func TestMisspelledFlag(t *testing.T) {
	cmd := &cobra.Command{Use: "agent"}
	cmd.Flags().String("http-addr", "", "")
	cmd.Flags().String("http-adds", "", "")
	_ = cmd.Flags().MarkHidden("http-adds")
	for given, want := range map[string]string{
		"--http-adr":   "unknown flag: --http-adr: did you mean --http-addr?",
		"--frobnicate": "unknown flag: --frobnicate: expected --http-addr; see agent --help",
		"-x":           "unknown shorthand flag: 'x' in -x: expected --http-addr; see agent --help",
	} {
		if got := FlagError(cmd, cmd.ParseFlags([]string{given})).Error(); got != want {
			t.Errorf("%s: %s, want %s", given, got, want)
		}
	}
}
