package lineage

import (
	"testing"
	"time"
)

func TestDecide(t *testing.T) {
	type change = func(*Claim)
	var (
		answers  change = func(c *Claim) { c.Answers = true }
		dials    change = func(c *Claim) { c.WantsLink = true }
		late     change = func(c *Claim) { c.Silent = Hold }
		moved    change = func(c *Claim) { c.Next.Home, c.Next.Moved = "other", true }
		booted   change = func(c *Claim) { c.Next.Boot, c.Next.Uptime = "other", time.Second }
		wasUp    change = func(c *Claim) { c.Next.Boot = "other" }
		address  change = func(c *Claim) { c.Next.Address = "192.0.2.2" }
		forked   change = func(c *Claim) { c.Next.Earlier = []uint64{10} }
		newHub   change = func(c *Claim) { c.Last = Process{} }
		nextOld  change = func(c *Claim) { c.Next.Origin = Origin{} }
		lastOld  change = func(c *Claim) { c.Last.Origin = Origin{} }
		forgot   change = func(c *Claim) { c.Next.Earlier = []uint64{28, 29} }
		ancestor change = func(c *Claim) { c.Next.Incarnation, c.Next.Earlier = 10, []uint64{5} }
		sibling  change = func(c *Claim) { c.Next.Incarnation, c.Next.Earlier = 15, []uint64{10} }
		twin     change = func(c *Claim) { c.Next.Incarnation, c.Next.Earlier = 20, []uint64{10} }
	)
	for name, test := range map[string]struct {
		changes []change
		verdict Verdict
		copied  bool
	}{
		"a restart":                           {nil, Accept, false},
		"a restart behind a NAT":              {[]change{address}, Accept, false},
		"many restarts without a link":        {[]change{forgot}, Accept, false},
		"an upgrade":                          {[]change{lastOld}, Accept, false},
		"a downgrade":                         {[]change{nextOld}, Accept, false},
		"a reboot":                            {[]change{booted}, Accept, false},
		"a reboot with a new address":         {[]change{booted, address}, Wait, false},
		"a move":                              {[]change{moved}, Wait, false},
		"a move, later":                       {[]change{moved, wasUp, late}, Accept, false},
		"a volume on another node":            {[]change{wasUp, late}, Disown, false},
		"the same, accepted by another":       {[]change{wasUp, late, dials}, Accept, false},
		"a restarted server":                  {[]change{newHub}, Accept, false},
		"a copy at a restarted server":        {[]change{newHub, moved}, Wait, false},
		"a copy beside the original":          {[]change{moved, answers}, Refuse, true},
		"the same, of release 1.1.0":          {[]change{nextOld, lastOld, answers}, Refuse, true},
		"an image beside the original":        {[]change{booted, answers}, Disown, true},
		"a restored snapshot":                 {[]change{booted, forked, late}, Disown, true},
		"an old copy":                         {[]change{moved, forked}, Wait, true},
		"an old copy, later":                  {[]change{moved, forked, late}, Accept, true},
		"a copy that waited during a restart": {[]change{moved, sibling, answers}, Refuse, true},
		"a copy from the same second":         {[]change{moved, twin, late}, Supersede, true},
		"a request from before a restart":     {[]change{ancestor, answers}, Supersede, false},
		"the late request of release 1.1.0":   {[]change{ancestor, nextOld, lastOld, answers}, Refuse, false},
		"an original that another server has": {[]change{ancestor, answers, dials}, Wait, false},
	} {
		c := Claim{Silent: 5 * time.Second}
		c.Last = Process{Origin{Home: "h", Earlier: []uint64{5, 10}, Boot: "b", Uptime: time.Hour}, 20, "192.0.2.1"}
		c.Next = c.Last
		c.Next.Incarnation, c.Next.Earlier = 30, []uint64{5, 10, 20}
		for _, change := range test.changes {
			change(&c)
		}
		if verdict, copied := Decide(c); verdict != test.verdict || copied != test.copied {
			t.Errorf("%s: verdict %d, copied %v; want %d, %v", name, verdict, copied, test.verdict, test.copied)
		}
	}
}

func TestChange(t *testing.T) {
	was := Place{Inode: "1", Born: "1", Start: "a/1", Device: "1", MachineID: "1", Board: "1", Cards: []string{"1"}}
	for name, test := range map[string]struct {
		is      Place
		changed bool
	}{
		"a restart":                      {was, false},
		"nothing is known":               {Place{}, false},
		"a reboot":                       {Place{Start: "b/1", Device: "2", MachineID: "1"}, false},
		"one more card":                  {Place{Start: "b/1", Cards: []string{"2", "1"}}, false},
		"a new container":                {Place{Start: "a/2", Device: "2", MachineID: "2"}, false},
		"a copy":                         {Place{Start: "a/1", Inode: "2"}, true},
		"a copy on a new volume":         {Place{Start: "a/2", Inode: "1", Born: "2"}, true},
		"a mounted snapshot":             {Place{Start: "a/1", Device: "2"}, true},
		"an image with a new machine id": {Place{Start: "b/1", MachineID: "2"}, true},
		"an image on other hardware":     {Place{Start: "b/1", MachineID: "1", Board: "2"}, true},
		"an image with another card":     {Place{Start: "b/1", MachineID: "1", Cards: []string{"2"}}, true},
	} {
		if why := Change(was, test.is); (why != "") != test.changed {
			t.Errorf("%s: %q", name, why)
		}
	}
}
