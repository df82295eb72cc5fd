package orrerytest

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

const (
	sameOnEach = "0 3 * * * backup.sh\n0 4 * * * logrotate\n"
	importOf   = "job import crontab - --timezone UTC "
)

// wantJobs fails unless the cluster has exactly these jobs.
func (s session) wantJobs(names string) {
	s.Helper()
	var all []string
	for _, found := range regexp.MustCompile(`(?m)^name: (.*)`).FindAllStringSubmatch(s.do("job export"), -1) {
		all = append(all, found[1])
	}
	if got := strings.Join(all, " "); got != names {
		s.Errorf("the jobs are %s, want %s", got, names)
	}
}

func TestNoImportReplacesTheJobOfAnotherMachine(t *testing.T) {
	s := newMemorySession(t)
	for range 2 {
		for _, machine := range []string{"db1", "web1"} {
			s.pipe(sameOnEach, importOf+"--apply --machine "+machine+" --tag host="+machine, exit.OK)
		}
		s.wantJobs("backup logrotate web1-backup web1-logrotate")
	}
	s.pipe(sameOnEach, importOf+"--apply --machine web2 --tag host=web1", exit.Conflict, "give each machine its own --tag")
	s.pipe(sameOnEach, importOf+"--apply --machine db1 --tag host=web2", exit.Conflict, "name it with --machine")

	printed, _, _ := run(t, sameOnEach, strings.Fields(importOf+"--machine web2 --tag host=web2")...)
	s.pipe(printed, "job apply -f -", exit.Usage, "is from stdin .*of web2.*would replace the job from stdin .*of db1")
	s.wantJobs("backup logrotate web1-backup web1-logrotate")
}

func TestALineKeepsItsJob(t *testing.T) {
	s := newMemorySession(t)
	const again = importOf + "--apply --machine db1 --tag host=db1"
	s.pipe("0 3 * * * backup.sh db\n0 4 * * * backup.sh www\n", again, exit.OK)
	s.do("job rename backup-www site")
	s.pipe("0 2 * * * backup.sh mail\n0 3 * * * backup.sh db\n0 5 * * * backup.sh www\n", again+" --prefix db1-", exit.OK)
	s.wantJobs("backup db1-backup site")
	s.do("job export site", `0 5 \* \* \*`, "backup.sh www")

	s.pipe("0 3 * * * backup.sh --fast db\n0 5 * * * backup.sh www\n", again, exit.OK,
		`replaces the command of job backup, which was "backup.sh db"`, "still scheduled: db1-backup\n")
	s.wantJobs("backup db1-backup site")
}

func TestAnImportAsksWhetherALineIsNewOrEdited(t *testing.T) {
	const first = "0 2 * * * root rsync -a /srv/shop far:\n"
	const again = importOf + "--apply --machine db1 --tag host=db1 --user-column yes"
	for name, second := range map[string]string{
		"another folder at another time": "0 14 * * 6 root rsync -a /srv/wiki far:\n",
		"another folder":                 "0 2 * * * root rsync -a /srv/wiki far:\n",
		"another option":                 "0 2 * * * root nice rsync -az /srv/shop far:\n",
		"another user":                   "0 2 * * * nobody rsync -a /srv/shop far:\n",
	} {
		for answer, jobs := range map[string]int{"--replace": 1, "--add": 2} {
			t.Run(name+answer, func(t *testing.T) {
				s := newMemorySession(t)
				s.pipe(first, again+" --prefix old-", exit.OK)
				before := s.do("job export")
				s.pipe(second, again, exit.Conflict, `stdin:1 has no job, and may be an edit of old-\S+, which runs "rsync -a`)
				if after := s.do("job export"); after != before {
					t.Errorf("the refusal has changed the jobs to\n%s", after)
				}
				s.pipe(second, again+" "+answer, exit.OK)
				s.pipe(second, again, exit.OK, "unchanged: 1")
				if got := strings.Count("\n"+s.do("job export"), "\nname: "); got != jobs {
					t.Errorf("there are %d jobs, want %d", got, jobs)
				}
			})
		}
	}
}

func TestAnotherProgramAtTheSameTimeIsOnlyDoubtfulInAKnownCrontab(t *testing.T) {
	s := newMemorySession(t)
	const again = importOf + "--apply --machine db1"
	s.pipe(sameOnEach, again, exit.OK)
	s.pipe("0 3 * * * dump.sh\n0 4 * * * logrotate\n", again, exit.Conflict, "may be an edit of backup")
	s.pipe("0 3 * * * dump.sh\n", again, exit.OK, "create +dump")
}

func TestTheCrontabsOfTwoUsersStayApart(t *testing.T) {
	s := newMemorySession(t)
	for _, user := range []string{"ann", "bob"} {
		file := s.writeCrontab("crontabs/"+user, sameOnEach)
		s.do("job import crontab "+file+" --timezone UTC --machine db1 --apply", `(create .*\n){2}`)
	}
	s.pipe(sameOnEach, importOf+"--machine db1 --apply --add", exit.OK, `(create .*\n){2}`)
}

func TestAnImportUndoesNoEditOfAJob(t *testing.T) {
	s := newMemorySession(t)
	const line, again = "A=1\n0 3 * * * backup.sh\n", importOf + "--apply --machine a"
	s.pipe(line, again, exit.OK)
	s.apply(s.do("job export --keys orrery"))
	if out := s.pipe(line, again, exit.OK, "unchanged: 1"); strings.Contains(out, "keeps") {
		t.Errorf("it prints %s", out)
	}
	s.apply(strings.Replace(s.do("job export"), "backup.sh", "backup.sh --verify", 1))
	s.pipe(line, again, exit.OK, "job backup keeps its command as edited in Orrery", "unchanged: 1")
	s.pipe(line, importOf+"--check --machine a", exit.OK, "ok, but the job differs from the line in command")

	changed := strings.Replace(line, "A=1", "A=2", 1)
	s.pipe(changed, importOf+"--check --machine a", exit.Failed, "is of an earlier version of the line")
	s.pipe(changed, again, exit.OK, "update +backup")
	s.do("job export", `A: "2"`, "--verify")

	s.apply(strings.Replace(s.do("job export"), `A: "2"`, `A: "3"`, 1))
	s.pipe(line, again, exit.Conflict, "stdin:2 has changed its env, which conflicts with an edit of its job backup")
	s.pipe(line, again+" --replace", exit.OK)
	s.do("job export", `A: "1"`, "--verify")
	s.pipe(line, again+" --replace --job backup", exit.OK)
	s.pipe(line, importOf+"--check --machine a", exit.OK, "backup +ok\n")
}

func TestTheSameFlagsUndoNoEditOfAJob(t *testing.T) {
	s := newMemorySession(t)
	const line, again = "0 3 * * * backup.sh\n", importOf + "--apply --machine db1"
	const flags = " --tag host=db1 --mail-to ops@example.org"
	s.pipe(line, again+flags, exit.OK)
	s.apply(strings.NewReplacer("host: db1", "host: db2", "ops@", "dba@").Replace(s.do("job export")))
	for _, command := range []string{again + flags, again, again + flags + " --replace"} {
		s.pipe(line, command, exit.OK, "unchanged: 1")
	}
	s.pipe(line, again+" --mail-to all@example.org", exit.Conflict, "has changed its owner_email")
}

func TestAnAssumedZoneMovesNoJob(t *testing.T) {
	s := newMemorySession(t)
	const again = "job import crontab - --apply"
	watch := again + " --watch " + s.dir + " --ping " + examplePing
	s.pipe(sameOnEach, watch+" --timezone Pacific/Fiji", exit.OK)
	for _, command := range []string{watch, again, again, again + " --job backup --replace", watch} {
		s.pipe(sameOnEach, command, exit.OK, "job backup keeps its time zone Pacific/Fiji")
		s.do("job export backup", "timezone: Pacific/Fiji")
	}
	s.pipe(sameOnEach, again, exit.OK)
	s.pipe(sameOnEach, again+" --timezone UTC", exit.OK, "update +backup +timezone")
}

func TestAnAssumedZoneMovesNoJobOfAFormerImport(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: purge, schedule: "0 3 * * *", timezone: Pacific/Fiji, command: purge}`)
	s.pipe("0 3 * * * purge\n", "job import crontab - --apply --replace", exit.OK, "job purge keeps its time zone Pacific/Fiji")
	s.do("job export purge", "timezone: Pacific/Fiji")
}

func TestReplacingOneJobSaysNothingOfAnother(t *testing.T) {
	s := newMemorySession(t)
	s.pipe("0 1 * * * dump -a\n0 2 * * * purge -a\n", importOf+"--apply", exit.OK)
	arguments := strings.Fields(importOf + "--apply --job dump --replace --addr " + s.addr)
	_, notes, _ := run(t, "0 1 * * * dump -b\n0 3 * * * purge -b\n", arguments...)
	if !strings.Contains(notes, "command of job dump") || strings.Contains(notes, "purge") {
		t.Errorf("notes: %s", notes)
	}
}

func TestANameInACrontabDestroysNoJob(t *testing.T) {
	s := newMemorySession(t)
	const name, line, other = "ORRERY_JOB=purge\n", "0 3 * * * purge\n", "0 9 * * * index\n"
	const again = importOf + "--apply"
	watch := again + " --watch " + s.dir + " --ping " + examplePing
	s.pipe(name+line, again, exit.OK)
	s.pipe(name+other+line, again, exit.Conflict, "that job has the command of stdin:3: move the variable")
	for _, command := range []string{again, watch} {
		s.pipe(name+other, command, exit.Conflict, `nothing would run its command "purge" any more`)
	}
	s.apply(strings.Replace(s.do("job export"), "command: purge", "command: purge --all", 1))
	s.pipe(name+line, watch, exit.Conflict, `nothing would run its command "purge --all" any more`)
	s.pipe(name+line, watch+" --replace", exit.OK, "update +purge")
}

// writeCrontab writes a file below the session's folder, and returns its path.
func (s session) writeCrontab(name, text string) string {
	file := filepath.Join(s.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		s.Fatal(err)
	}
	return file
}

func TestALineInAnotherFileIsNeitherDoubledNorLost(t *testing.T) {
	s := newMemorySession(t)
	const again = "job import crontab --timezone UTC --machine db1 --apply "
	first := s.writeCrontab("cron.d/x", "DB=a\n0 1 * * * root dump\n")
	s.do(again + first)
	s.pipe("", again+s.writeCrontab("b/cron.d/y", "DB=b\n0 1 * * * root dump\n"), exit.Conflict, "may be an edit of x-dump")
	s.pipe("", again+s.writeCrontab("c/cron.d/z", "DB=a\n30 1 * * * root dump\n"), exit.Conflict, "may be an edit of x-dump")

	s.do(again + s.writeCrontab("crontabs/ann", "0 2 * * * tidy\n"))
	s.pipe("0 2 * * * tidy\n", again+"-", exit.Conflict, "may be an edit of tidy")

	s.writeCrontab("cron.d/x", "# 0 1 * * * root dump\n")
	s.pipe("", again+first, exit.Failed, "still scheduled: x-dump")
	if err := os.Rename(s.writeCrontab("cron.d/x", "0 9 * * * root other\n"), first+"2"); err != nil {
		t.Fatal(err)
	}
	s.do(again+filepath.Dir(first), "still scheduled: x-dump")
}

func TestACopyOfAJobDoesNotTakeItsLine(t *testing.T) {
	s := newMemorySession(t)
	const line, again = "0 3 * * * backup.sh\n", importOf + "--apply --machine db1 --tag host=db1"
	s.pipe(line, again+" --prefix db1-", exit.OK)
	s.apply(strings.NewReplacer("name: db1-backup", "name: a-copy", "host: db1", "host: web1").Replace(s.do("job export")))
	s.pipe(line, again, exit.OK, "unchanged: 1")
	s.do("job export a-copy", "host: web1")
}

func TestJobsOfAFormerImportKeepTheirNames(t *testing.T) {
	s := newMemorySession(t)
	printed, _, _ := run(t, sameOnEach, strings.Fields(importOf+"--tag host=db1")...)
	s.apply(regexp.MustCompile(`metadata:\n.*\n`).ReplaceAllString(printed, ""))
	s.pipe(sameOnEach, importOf+"--check --machine a", exit.Failed, "stdin:1 +- +has no job")
	s.pipe("0 3 * * * backup.sh --delete\n", importOf+"--apply --machine db1 --tag host=db1 --prefix db1-", exit.Conflict,
		"may be an edit of backup")
	s.pipe(sameOnEach, importOf+"--apply --machine web1 --tag host=web1", exit.OK)
	s.pipe(sameOnEach, importOf+"--apply --machine db1 --tag host=db1 --prefix db1-", exit.OK)
	s.wantJobs("backup logrotate web1-backup web1-logrotate")
	s.do("job export backup", "host: db1", "machine=db1")
}

func TestOtherImportsReplaceNoJobOfACrontab(t *testing.T) {
	s := newMemorySession(t)
	s.pipe(sameOnEach, importOf+"--apply", exit.OK)
	const check = `{"checks": [{"slug": "backup", "timeout": 60, "grace": 60, "uuid": "c3a9e0f4-6b2d-4e18-a7c5-90d1f8b24e37"}]}`
	s.pipe(check, "job import healthchecks - --apply", exit.Conflict, "backup already exists, and members would stop")
	s.pipe(`[{"name": "backup", "schedule": "@daily", "executor": "shell", "executor_config": {"command": "date"}}]`,
		"job import dkron - --apply", exit.Conflict, "job backup was imported from stdin")
	s.pipe(`{"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "backup", "namespace": "shop"}, "spec": {"schedule": "@daily",
		"jobTemplate": {"spec": {"template": {"spec": {"containers": [{"name": "a", "image": "a"}]}}}}}}`,
		"job import kubernetes - --apply", exit.Usage, "is from cronjob/shop/backup, and would replace")

	sync := strings.Replace(check, "backup", "sync", 1)
	s.pipe(sync, "job import healthchecks - --apply", exit.OK)
	s.pipe(strings.Replace(sync, "c3a9", "d4b0", 1), "job import healthchecks - --apply", exit.Usage, "would replace")
	s.pipe("@hourly sync\n", importOf+"--apply", exit.OK, "update +sync")
}

func TestAnImportSaysWhoGetsMail(t *testing.T) {
	s := newMemorySession(t)
	const lines = "@daily first\nMAILTO=ann@example.org\n@daily second\nMAILTO=\"\"\n@daily third\n"
	s.pipe(lines, importOf+"--apply", exit.OK,
		"mailed to ann@example.org", "at the domain of the servers' mail-from", "no mail is sent with the output of third",
		"warning: no mail will be sent")
	s.apply(regexp.MustCompile(`owner_email: .*`).ReplaceAllString(s.do("job export first"), "owner_email: bob@example.org"))
	s.pipe(lines, importOf+"--apply", exit.OK, "unchanged: 3", "mailed to ann@example.org, bob@example.org")
	s.pipe(lines, importOf+"--apply --mail-to ops@example.org --replace", exit.OK, "update +first +owner_email")
	s.do("job export first", "owner_email: ops@example.org", "output: true")

	s.apply(strings.Replace(s.do("job export second"), "output: true", "when: [failure]", 1), "update")
	s.pipe(lines, importOf+"--apply", exit.OK)
	s.do("job export second", "owner_email: ann@example.org", "- failure")

	s.pipe("MAILTO=\"\"\n"+lines, importOf+"--apply", exit.OK, "no mail is sent with the output of first")
	if job := s.do("job export first"); strings.Contains(job, "owner_email") || strings.Contains(job, "notify") {
		t.Errorf("after an empty MAILTO, the job is\n%s", job)
	}
}

func TestCheckComparesACrontabWithTheCluster(t *testing.T) {
	s := newMemorySession(t)
	const check = importOf + "--check --machine a"
	s.pipe(sameOnEach, check, exit.Failed, "stdin:1 +- +has no job", "keep the crontabs")
	s.pipe(sameOnEach, importOf+"--apply --machine a", exit.OK)
	s.pipe(sameOnEach, check, exit.OK, "stdin:1 +backup +ok", "a runs each of these lines")
	s.pipe("0 3 * * * backup.sh\n", check, exit.OK, "still scheduled: logrotate")
	s.pipe(sameOnEach+"@daily new\n", check+" --job backup", exit.OK)
	s.pipe("# nothing\n", check, exit.Failed, "found no line")
	s.pipe(sameOnEach+"61 * * * * never\n", check, exit.Failed, "stdin:3: is skipped")
	s.pipe(sameOnEach, importOf+"--check --machine m9", exit.NotFound, "no member named m9 is alive")

	imported := s.do("job export backup --keys dkron")
	for edit, want := range map[[2]string]string{
		{"0 3 * * *", "0 3 * * 1-5"}:               "is not due at .*, but the line is",
		{"UTC", "Asia/Tokyo"}:                      "due at .*, but the line is",
		{"executor:", "disabled: true\nexecutor:"}: "is disabled",
		{"executor:", "tags: {a: b}\nexecutor:"}:   "cannot run here: a lacks the tag a=b",
	} {
		s.apply(strings.Replace(imported, edit[0], edit[1], 1))
		s.pipe(sameOnEach, check, exit.Failed, "backup +.*"+want, "logrotate +ok")
		s.do("job enable backup")
	}
	s.apply(strings.Replace(imported, "0 3 * * *", "@every 24h from 2026-01-01T03:00", 1))
	s.pipe(sameOnEach, check, exit.OK)
	s.apply(imported + "---\n" + strings.Replace(imported, "name: backup", "name: copy", 1))
	s.pipe(sameOnEach, check, exit.Failed, "runs twice: job copy does the same")
}
