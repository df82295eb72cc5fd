package orrerytest

import (
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestCommandsKnowOfHeldBookingsAndOfVersionsThatJump_long(t *testing.T) {
	former := newSession(t)
	s := startSession(t)
	charge := func(owner string) string {
		return `{name: charge, owner: ` + owner + `, params: {customer: {}}, command: "true"}`
	}
	former.apply(charge("ann"))
	former.apply(charge("ben"))
	former.apply("{calendar: closed, dates: [01-01]}")
	former.do("pause")
	former.do("job run charge -p customer=42 --key inv-42")
	former.do("job run charge -p customer=43 --key inv-43 --at " + time.Now().Add(time.Hour).Format(time.RFC3339))
	file := filepath.Join(s.dir, "snapshot")
	former.do("snapshot save " + file)
	s.do("snapshot restore --force " + file)
	s.do("resume")

	const list = "orrery booking list charge --held"
	s.until("top", `charge +held .*1 may have run before the restore +`+list)
	s.do("job list", `charge .* held .*mark the bookings that already ran as done.*`+list)
	s.pipe("", "job retry charge", exit.NotFound, "has 1 booking on hold after a restore: see "+list)
	s.do("job run charge -p customer=42 --key inv-42", "inv-42 is held, .*"+list)
	s.do("rehearse --day yesterday --for 3d", "^All 1 run") // the times of both bookings
	if got := s.assistant("bookings", arguments{"job": "charge", "held": true}); !regexp.MustCompile(
		`^each of these bookings may have run .*\nKEY.*\ninv-42 .* held .*customer=42\n$`).MatchString(got) {
		t.Errorf("an assistant reads:\n%s", got)
	}

	s.apply(charge("cy"))
	s.do("job versions charge", `\n1000001 .*owner\n2 .*owner\n1 `)
	s.do("job diff charge", `--- version 2,`, `\+\+\+ version 1000001,`, "-owner: ben", `\+owner: cy`)
	s.pipe("", "job restore charge 3", exit.NotFound, "expected 1 to 2, or 1000001\n")
	s.do("job restore charge 1")
	s.do("job diff charge 2", `\+\+\+ version 1000002,`, `\+owner: ann`)
	s.apply("{calendar: closed, dates: [01-02]}")
	s.pipe("", "calendar get closed 2", exit.NotFound, "expected 1, or 1000001\n")

	s.do("job delete charge", "deleting it cancels 2 ")
}
