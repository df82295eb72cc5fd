package orrerytest

import (
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// A team reads its own runs, output and audit entries in the archive, and nothing of another's, not even under a job's
// name that it has taken over.
func TestTheArchiveKeepsTeamsApart_long(t *testing.T) {
	folder, admin := t.TempDir(), newGuarded(t)
	admin.apply("[{scope: shop, run_as: any}, {scope: data, run_as: any}]")
	shop, data := admin.team("shop", "admin"), admin.team("data", "admin")
	shop.pipe("", "archive set file://"+folder, exit.Denied)
	admin.do("archive set file://" + folder)
	shop.pipe("", "archive get", exit.Denied)

	const job = `{name: export, schedule: "@manually", history: 1, params: {pin: {secret: true}}, command: "seq 1000; echo of-%s"}`
	run := func(s session, pin string) string {
		s.do("job run export --wait -p pin=" + pin)
		return s.latest("export", "succeeded")
	}
	data.apply(fmt.Sprintf(job, "data"))
	foreign := run(data, "hidden-4711")
	run(data, "hidden-4712")
	data.do("job delete export --yes")
	shop.apply(fmt.Sprintf(job, "shop"))
	own := run(shop, "hidden-4713")
	run(shop, "hidden-4714")
	admin.do("archive flush")

	data.do("execution logs "+foreign, "^1\n", "of-data")
	shop.do("execution logs "+own, "^1\n", "of-shop")
	for _, verb := range []string{"get", "logs", "why"} {
		shop.pipe("", "execution "+verb+" "+foreign, exit.NotFound)
		data.pipe("", "execution "+verb+" "+own, exit.NotFound)
	}
	for s, other := range map[session]string{shop: "data", data: "shop"} {
		for _, command := range []string{
			"execution list --since 1d -o json",
			"execution list export --since 1d -o json",
			"logs --since 1d --grep of-",
			"audit --since 1d -o json",
		} {
			said := s.do(command)
			if strings.Contains(said, other) ||
				!strings.Contains(said, map[string]string{"data": "shop", "shop": "data"}[other]) {
				t.Errorf("%s shows %s, or not the own team:\n%s", command, other, said)
			}
		}
	}

	files := 0
	err := filepath.WalkDir(filepath.Join(folder, "runs"), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".gz") {
			return err
		}
		files++
		rows, err := exec.Command("zcat", path).Output()
		if strings.Contains(string(rows), "hidden-") {
			t.Errorf("%s has a secret value", path)
		}
		return err
	})
	if err != nil || files == 0 {
		t.Errorf("%d files: %v", files, err)
	}
}
