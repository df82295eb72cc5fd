package orrerytest

import (
	"strings"
	"testing"
)

func TestARemoteWorkerGetsTheFileOfItems_long(t *testing.T) {
	g := newGuarded(t)
	connectWorker(t, g, strings.TrimSpace(g.do("token create berlin --role worker --tag site=berlin")))
	g.apply(`
- {name: scan, schedule: "@manually", each: 150, command: 'printf "text=%03000d" 7 > "$ORRERY_RESULTS"'}
- {name: sum, needs: [{job: scan}], tags: {site: berlin}, command: 'grep -c 00007 "$ORRERY_ITEMS"'}`)
	g.do("job run scan --wait")
	g.latest("sum", "succeeded .*till")
	g.do("execution logs sum", `^150\n`)
}
