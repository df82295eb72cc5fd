package queue

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func run(name string) spec   { return spec{name: name} }
func retry(name string) spec { return spec{name: name, kind: Retry} }
func list(name string) spec  { return spec{name: name, kind: Item, list: Unbounded, count: 20} }

func parallel(name string, n int) spec { return spec{name: name, kind: Item, list: Bounded, count: n} }

func (s spec) at(priority int) spec {
	s.priority = priority
	return s
}

// using adds one of a resource for each time that it is named.
func (s spec) using(resources ...string) spec {
	s.uses = amounts{}
	for _, name := range resources {
		s.uses[name]++
	}
	return s
}

func TestWhoIsServed(t *testing.T) {
	type all = []spec
	type step struct {
		pass time.Duration
		add  all
		end  string
		want string
	}
	for name, tt := range map[string]struct {
		slots int // 0 is eight
		steps []step
	}{
		"by priority and then by age, whatever the kind": {0, []step{
			{add: all{retry("a").at(-1), run("b"), retry("c"), parallel("d", 1), run("e").at(1)}, want: "ebcda"},
		}},
		"further items come after runs, but before lower priorities": {0, []step{
			{add: all{parallel("a", 3), run("b").at(-1), run("c")}, want: "acaab"},
		}},
		"a list leaves a quarter of the slots": {0, []step{
			{add: all{list("a")}, want: "aaaaaa"},
			{add: all{run("b"), run("c").at(10), run("d")}, want: "cb"},
			{end: "aaa", want: "d"},
			{end: "bcd", want: "aaa"},
		}},
		"and of a quota": {0, []step{
			{add: all{list("a").using(quota)}, want: "aaa"},
			{add: all{run("b").using(quota).at(-1), run("c").at(-1)}, want: "c"},
			{add: all{run("d").using(quota)}, want: "d"},
		}},
		"but nothing of a resource": {0, []step{{add: all{list("a").using("pool")}, want: "aa"}}},
		"its retries leave it too": {0, []step{
			{add: all{{name: "a", kind: Retry, list: Unbounded, count: 8}}, want: "aaaaaa"},
		}},
		"parallel takes all":             {4, []step{{add: all{parallel("a", 9).using(quota)}, want: "aaaa"}}},
		"one item runs on a busy member": {2, []step{{add: all{run("a"), list("b")}, want: "ab"}}},
		"lower priorities cannot crowd out a list": {4, []step{
			{add: all{list("a"), run("b").at(-1)}, want: "aaa"},
			{end: "a", want: "a"},
		}},
		"nor can parallel": {0, []step{{add: all{list("a"), parallel("b", 8)}, want: "ababab"}}},
		"a later list catches up": {0, []step{
			{add: all{list("a")}, want: "aaaaaa"},
			{add: all{list("b")}},
			{end: "aaaa", want: "bbba"},
		}},
		"lists and runs take turns at one slot": {1, []step{
			{add: all{list("a"), list("b")}, want: "a"},
			{add: all{run("c")}, end: "a", want: "b"},
			{add: all{run("d")}, end: "b", want: "c"},
			{end: "c", want: "a"},
			{end: "a", want: "d"},
		}},
		"with parallel, one item keeps the place of its run": {1, []step{
			{add: all{parallel("a", 2), run("b")}, want: "a"},
			{end: "a", want: "a"},
		}},
		"a resource is kept for a large run": {0, []step{
			{add: all{run("a").using("pool"), run("b").using("pool", "pool"), run("c").using("pool")}, want: "a"},
			{end: "a", want: "b"},
		}},
		"and so is a member": {2, []step{
			{add: all{run("a"), run("b").using("slots", "slots"), run("c")}, want: "a"},
			{end: "a", want: "b"},
		}},
		"even if it has room kept for another run": {3, []step{
			{add: all{run("a").using("gpu"), run("b").using("gpu"), run("c").using("slots", "slots"), run("d")}, want: "a"},
			{end: "a", want: "bc"},
		}},
		"runs that lack the same thing do not keep all slots": {3, []step{
			{add: all{run("a").using("gpu"), run("b").using("gpu"), retry("c").using("gpu"), run("d")}, want: "ad"},
		}},
		"several things are kept after a minute": {2, []step{
			{add: all{run("a").using("lock"), run("b")}, want: "ab"},
			{add: all{run("c").using("lock"), run("d"), run("e")}, end: "b", want: "d"},
			{pass: OvertakenFor},
			{end: "d"},
			{end: "a", want: "ce"},
		}},
		"what is kept for one retry starts no other of its run": {0, []step{
			{add: all{run("a").using("lock", "pool", "pool")}, want: "a"},
			{add: all{spec{name: "b", kind: Retry, count: 2}.using("lock", "pool")}},
			{pass: OvertakenFor},
			{end: "a", want: "bb"},
		}},
		"but not for a list that is running": {2, []step{
			{add: all{list("a").using("lock"), run("b")}, want: "ab"},
			{pass: OvertakenFor},
			{add: all{run("c").at(-1)}, end: "b", want: "c"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(amounts{quota: 4, "pool": 2, "lock": 1}, cmp.Or(tt.slots, 8))
			for i, s := range tt.steps {
				c.now = c.now.Add(s.pass)
				c.add(s.add...)
				c.end(s.end)
				if got := c.serve(); got != s.want {
					t.Fatalf("step %d starts %q, want %q", i+1, got, s.want)
				}
			}
		})
	}
}

func TestHeadroom(t *testing.T) {
	for capacity, want := range map[int64]int64{0: 0, 1: 0, 2: 1, 7: 1, 8: 2, 100: 25} {
		if got := Headroom(capacity); got != want {
			t.Errorf("of %d: %d, want %d", capacity, got, want)
		}
	}
}

func TestTheBacklogFindsTheHeadroomByItsRank(t *testing.T) {
	c := newCluster(nil, 8)
	c.add(list("a"))
	c.serve()
	for priority, want := range map[int]int{1: 8, 0: 8, -1: 6} {
		r := c.begin()
		r.Serve(Back(rankOf(priority)))
		if got := r.Members(rankOf(priority))[0].Slots / SlotCost; got != want {
			t.Errorf("priority %d may fill %d slots, want %d", priority, got, want)
		}
	}
}

func TestAnItemDoesNotWaitForTheHomeOfAnother(t *testing.T) {
	c := newCluster(nil, 8)
	c.add(parallel("a", 3))
	c.Slot(1, 0).Home = "gone"
	if got := c.serve(); got != "aa" {
		t.Errorf("started %q", got)
	}
}

func TestARoundExaminesFewWaiters(t *testing.T) {
	c := newCluster(nil, 1)
	c.add(spec{kind: Item, list: Bounded, count: 1000, on: "gone"})
	c.add(slices.Repeat([]spec{{on: "gone"}, {kind: Retry, on: "gone"}}, 1000)...)
	c.add(retry("a"))
	c.serve()
	if c.choices != 2+maxMisses {
		t.Errorf("%d were examined", c.choices)
	}
	c.Recheck()
	if got := c.serve(); got != "a" {
		t.Errorf("a recheck starts %q", got)
	}
}

func TestNothingIsExceededAndEverythingRuns(t *testing.T) {
	uses := [][]string{nil, {quota}, {"lock"}, {"pool", "lock"}, {"pool", "pool"}, {"slots", "slots", quota}}
	rapid.Check(t, func(t *rapid.T) {
		limits := amounts{quota: 4, "pool": 2, "lock": 1}
		c := newCluster(limits, 2, 4)
		waiting := 0
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				s := rapid.SampledFrom([]spec{run("a"), retry("b"), list("c"), parallel("d", 3)}).Draw(t, "kind")
				c.add(s.at(rapid.IntRange(0, 2).Draw(t, "priority")).using(rapid.SampledFrom(uses).Draw(t, "uses")...))
				waiting += max(1, s.count)
			},
			"end": func(t *rapid.T) {
				if len(c.running) > 0 {
					c.end(rapid.SampledFrom(c.running).Draw(t, "attempt").Work.name)
				}
			},
			"wait": func(*rapid.T) { c.now = c.now.Add(OvertakenFor) },
			"": func(t *rapid.T) {
				waiting -= len(c.serve())
				used := amounts{}
				for _, w := range c.running {
					add(used, w.Work.uses)
					used[w.Member] += w.Work.slots()
				}
				for name, limit := range add(amounts{"m1": 2, "m2": 4}, limits) {
					if used[name] > limit {
						t.Fatalf("%d of %s are used", used[name], name)
					}
				}
			},
		})
		for len(c.running) > 0 {
			c.end(c.running[0].Work.name)
			waiting -= len(c.serve())
		}
		if waiting != 0 || c.Lines() > 0 {
			t.Fatalf("nothing runs, and %d wait in %d lines", waiting, c.Lines())
		}
	})
}

func TestARunStartsAtOnceBesideAnyLists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		slots := rapid.SliceOfN(rapid.IntRange(2, 12), 1, 3).Draw(t, "slots")
		c := newCluster(amounts{quota: rapid.Int64Range(2, 20).Draw(t, "quota")}, slots...)
		uses := rapid.SampledFrom([][]string{nil, {quota}})
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			if len(c.running) > 0 && rapid.Bool().Draw(t, "end") {
				c.end("a")
			} else {
				c.add(list("a").at(rapid.IntRange(-1, 0).Draw(t, "priority")).using(uses.Draw(t, "uses")...))
			}
			c.serve()
			c.add(run("b").using(uses.Draw(t, "uses")...))
			if got := c.serve(); got != "b" {
				t.Fatalf("started %q", got)
			}
			c.end("b")
		}
	})
}

func TestAStepOfTheTimeIsNoWait(t *testing.T) {
	for _, by := range []time.Duration{time.Hour, -time.Hour} {
		for waited, want := range map[time.Duration]string{0: "d", OvertakenFor: ""} {
			c := newCluster(amounts{"lock": 1}, 2)
			c.now = time.Unix(1e9, 0)
			c.add(run("a").using("lock"), run("b"), run("c").using("lock"), run("d"))
			c.serve()
			c.Step(by)
			c.now = c.now.Add(by + waited)
			c.serve()
			c.end("b")
			if got := c.serve(); got != want {
				t.Errorf("a step of %v and a wait of %v start %q, want %q", by, waited, got, want)
			}
		}
	}
}
