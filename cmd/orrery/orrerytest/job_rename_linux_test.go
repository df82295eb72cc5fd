package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestARunningJobIsRenamedAndItsChainGoesOn_long(t *testing.T) {
	s := newSession(t)
	const files = `
- {name: export, schedule: "@manually", command: "echo begun; until test -e DIR/go; do sleep 0.05; done; echo rows=7"}
- {name: load, needs: [{job: export}], params: {code: {from: export.exit_code}}, command: "echo $code >> DIR/loaded"}`
	s.apply(files)
	s.do("job run export")
	s.until("logs export", "begun")
	s.do("job rename export shop-export", "renamed export to shop-export")
	s.write("go", "")
	s.untilFile("loaded", "0")
	s.do("logs shop-export --grep ^rows --ids", `shop-export 1 \| rows=7`)
	s.do("job versions shop-export", `\n2 .* name\n`)
	s.do("audit --job shop-export", "rename_job", "create_job")
	s.pipe(files, "job apply -f - --prune", exit.Conflict, "was renamed to")
	s.pipe("", "job rename load shop-export", exit.Conflict, "exists")
	s.pipe("", "job rename export other", exit.NotFound, "no job")
}

func TestARenamedJobStaysPausedAndIsDueAfterwards_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: tick, schedule: "@every 1s", command: "echo $ORRERY_JOB"}`)
	s.until("logs tick", `\| tick`)
	s.do("job disable tick --until 1h")
	s.do("job rename tick tock")
	s.until("job get tock -o json", `"paused_by": "disable-tock"`)
	s.do("job enable tock")
	s.until("logs tock", `tock \| tock`)
}
