package crontab

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

func jobsOf(t *testing.T, text string, system bool, from Source) ([]api.Job, string) {
	t.Helper()
	entries, problems := Parse(text, system)
	jobs, more := Jobs(entries, from, map[string]bool{})
	var notes []string
	for _, p := range append(problems, more...) {
		notes = append(notes, fmt.Sprintf("line %d: %s", p.Line, p.Text))
	}
	return jobs, strings.Join(notes, "\n")
}

func TestJobsDoWhatCronDoes(t *testing.T) {
	home := func(user string) string { return map[string]string{"": "/home/me", "www-data": "/var/www"}[user] }
	for name, tt := range map[string]struct {
		text    string
		system  bool
		owner   string
		want    api.Job
		decides string // part of the note; "": none
	}{
		"of a user": {
			text: "PATH=/opt/bin:/bin\n# Once a night.\n0 3 * * * backup",
			want: api.Job{
				Name:        "backup",
				Description: "Once a night.",
				Schedule:    "0 3 * * *",
				Timezone:    "Europe/Berlin",
				Executor:    "shell",
				ExecutorConfig: map[string]string{
					"command": "backup",
					"shell":   "true",
					"cwd":     "/home/me",
					"env":     "PATH=/opt/bin:/bin",
				},
			},
		},
		"of another user": {
			text: "0 3 * * * backup", owner: "www-data",
			want: api.Job{Name: "backup", Schedule: "0 3 * * *", Timezone: "Europe/Berlin", Executor: "shell",
				OwnerEmail: "www-data", Notify: &api.Notify{Output: true},
				ExecutorConfig: map[string]string{
					"command": "backup",
					"shell":   "true",
					"cwd":     "/var/www",
					"su":      "www-data",
				}},
		},
		"of a system": {
			text: "SHELL=/bin/bash\n@hourly www-data cd /srv && ./tick", system: true,
			want: api.Job{Name: "tick", Schedule: "@hourly", Timezone: "Europe/Berlin", Executor: "shell",
				OwnerEmail: "www-data", Notify: &api.Notify{Output: true},
				ExecutorConfig: map[string]string{
					"command": "cd /srv && ./tick",
					"shell":   "/bin/bash",
					"env":     "SHELL=/bin/bash",
					"su":      "www-data",
				}},
		},
		"with input, a zone and a background process": {
			text:    "CRON_TZ=Asia/Tokyo\nHOME=/tmp\n5 4 * * 7 feed & cat%a%b",
			decides: "line 3: feed: its command ends at the first %",
			want: api.Job{Name: "feed", Schedule: "5 4 * * 7", Timezone: "Asia/Tokyo", Executor: "shell",
				ExecutorConfig: map[string]string{
					"command":       "feed & cat",
					"shell":         "true",
					"cwd":           "/tmp",
					"env":           "HOME=/tmp",
					"payload":       base64.StdEncoding.EncodeToString([]byte("a\nb\n")),
					"keep_children": "true",
				}},
		},
		"with a delay": {
			text: "RANDOM_DELAY=30\n@daily x", decides: "line 2: x: RANDOM_DELAY=30 has no effect",
			want: api.Job{Name: "x", Schedule: "@daily", Timezone: "Europe/Berlin", Executor: "shell",
				ExecutorConfig: map[string]string{"command": "x", "shell": "true", "cwd": "/home/me"}},
		},
		"whose owner had mail": {
			text: "MAILTO=ops@example.org\n@daily x && y 2>&1",
			want: api.Job{
				Name:           "x",
				Schedule:       "@daily",
				Timezone:       "Europe/Berlin",
				OwnerEmail:     "ops@example.org",
				Notify:         &api.Notify{Output: true},
				Executor:       "shell",
				ExecutorConfig: map[string]string{"command": "x && y 2>&1", "shell": "true", "cwd": "/home/me"},
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			jobs, notes := jobsOf(t, tt.text, tt.system, Source{User: tt.owner, Zone: "Europe/Berlin", Home: home})
			if diff := cmp.Diff([]api.Job{tt.want}, jobs); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			if notes == "" != (tt.decides == "") || !strings.HasPrefix(notes, tt.decides) {
				t.Errorf("notes: %q, want %q", notes, tt.decides)
			}
		})
	}
}

func TestInvalidLinesAreReported(t *testing.T) {
	jobs, notes := jobsOf(t, "0 0 30 2 * never\n61 * * * * late\n* * * * * fine", false, Source{})
	if len(jobs) != 1 || jobs[0].Name != "fine" {
		t.Errorf("jobs: %v", jobs)
	}
	for _, want := range []string{"line 1: is skipped: ", "line 2: is skipped: "} {
		if !strings.Contains(notes, want) {
			t.Errorf("got %q, want it to contain %q", notes, want)
		}
	}
}

func TestNamesAreDistinctAndStay(t *testing.T) {
	text := strings.Join([]string{
		"@daily /opt/report.sh sales",
		"@daily /opt/report.sh costs",
		"@weekly /opt/report.sh costs",
		"@hourly clean --all",
	}, "\n")
	jobs, _ := jobsOf(t, text, false, Source{Name: "team"})
	var got []string
	for _, j := range jobs {
		got = append(got, j.Name)
	}
	if diff := cmp.Diff([]string{"team-report", "team-report-costs", "team-report-2", "team-clean"}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	taken := map[string]bool{"clean": true}
	entries, _ := Parse("@daily clean", false)
	if jobs, _ := Jobs(entries, Source{}, taken); jobs[0].Name != "clean-2" || !taken["clean-2"] {
		t.Errorf("%s, taken %v", jobs[0].Name, taken)
	}
}

func TestDaemonizes(t *testing.T) {
	for command, want := range map[string]bool{
		"server &": true, "pgrep x || x &": true, "nohup server": true, "a & b": true, `grep '\' x & b`: true,
		"a && b": false, "a 2>&1 | b": false, "a &>/dev/null": false, `echo "a & b"`: false, "a; b": false, "": false,
	} {
		if got := daemonizes(command); got != want {
			t.Errorf("%s: %t", command, got)
		}
	}
}

func TestBeginsWithTest(t *testing.T) {
	for command, want := range map[string]bool{
		`test -x /usr/bin/certbot -a \! -d /run/systemd/system && perl -e 'sleep 9' && certbot -q renew`: true,
		"[ -x /usr/lib/php/sessionclean ] && /usr/lib/php/sessionclean":                                  true,
		"command -v debian-sa1 > /dev/null 2>&1 && debian-sa1 1 1":                                       true,
		"test -x /usr/sbin/anacron || ( cd / && run-parts /etc/cron.daily )":                             false,
		"if test -x a; then a && b; fi":                                                                  false,
		"cd /srv && ./tick":                                                                              false,
		"testdata && x":                                                                                  false,
	} {
		if got := BeginsWithTest(command); got != want {
			t.Errorf("%s: %t", command, got)
		}
	}
}

// Differences from cron, or from what the author expects, get a note; the job is still created.
func TestDifferencesFromCronAreNoted(t *testing.T) {
	for text, want := range map[string]string{
		"MAILTO=ops # team\n@daily x":     `x: gets no owner_email: MAILTO "ops # team": expected`,
		"TZ=Asia/Tokyo\n@daily x":         "x: TZ=Asia/Tokyo is only a variable of the command",
		"TZ=Europe/Berlin\n@daily x":      "",
		"PATH=$PATH:/opt/bin\n@daily x":   "x: in the value of PATH, $PATH is replaced",
		"PATH=$PATHS:$HOME/bin\n@daily x": "",
		`@daily x 'a\\b'`:                 `: its command has \\`,
	} {
		jobs, notes := jobsOf(t, text, false, Source{Zone: "Europe/Berlin"})
		if len(jobs) != 1 || jobs[0].OwnerEmail != "" || !strings.Contains(notes, want) || (want == "" && notes != "") {
			t.Errorf("%q: %d jobs and the note %q, want %q", text, len(jobs), notes, want)
		}
	}
}
