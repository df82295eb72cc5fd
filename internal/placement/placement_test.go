package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

func lineup(lines ...string) (all []Candidate) {
	for _, line := range lines {
		name, tags, _ := strings.Cut(line, " ")
		c := Candidate{Member: name, Tags: map[string]string{}}
		for tag := range strings.FieldsSeq(tags) {
			key, value, _ := strings.Cut(tag, "=")
			c.Tags[key] = value
		}
		all = append(all, c)
	}
	return all
}

func TestMatches(t *testing.T) {
	member := map[string]string{
		"role":   "web",
		"zone":   "a",
		"addr":   "10.0.0.1:80",
		"empty":  "",
		"server": "true",
		"Disk":   "SSD ",
	}
	agent := map[string]string{"role": "web"}
	tests := map[string]struct {
		tags map[string]string
		want bool
	}{
		"no tags match everybody":        {nil, true},
		"the same value":                 {map[string]string{"role": "web"}, true},
		"the number is not of the value": {map[string]string{"role": "web:2"}, true},
		"another value":                  {map[string]string{"role": "db"}, false},
		"all must match":                 {map[string]string{"role": "web", "zone": "b"}, false},
		"all match":                      {map[string]string{"role": "web:2", "zone": "a"}, true},
		"a tag that the member lacks":    {map[string]string{"disk": ""}, false},
		"an empty value":                 {map[string]string{"empty": ":2"}, true},
		"a colon in the value":           {map[string]string{"addr": "10.0.0.1:80:1"}, true},
		"as it is shown":                 {map[string]string{"addr": "10.0.0.1:80"}, true},
		"Dkron's role":                   {map[string]string{"role": "dkron:1"}, true},
		"and another tag":                {map[string]string{"role": "dkron", "zone": "b"}, false},
		"a server":                       {map[string]string{"server": "true:1"}, true},
		"as Python writes it":            {map[string]string{"server": "True"}, true},
		"no agent":                       {map[string]string{"server": "false"}, false},
		"blanks and case":                {map[string]string{" disk": "ssd : 1"}, true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := (Placement{Tags: test.tags}).Matches(member); got != test.want {
				t.Errorf("matches: %t, want %t", got, test.want)
			}
		})
	}
	if !(Placement{Tags: map[string]string{"server": "false:1"}}).Matches(agent) {
		t.Error("an agent is taken for a server")
	}
}

func TestChoose(t *testing.T) {
	web := map[string]string{"role": "web"}
	a := Candidate{Member: "a", Tags: web, Running: 3, Slots: 4, Executors: []string{"shell"}}
	b := Candidate{Member: "b", Tags: web, Running: 1, Slots: 4, Executors: []string{"http", "shell"}}
	c := Candidate{Member: "c", Tags: web, Running: 2}
	full := Candidate{Member: "full", Tags: web, Running: 0, Slots: 0}
	full.Running = 1
	full.Slots = 1
	db := Candidate{Member: "db", Tags: map[string]string{"role": "db"}}
	lags := Candidate{Member: "lags", Tags: web, Lags: true}
	proxied := map[string]string{"proxy": "10.0.0.1:80"}
	x, y := Candidate{Member: "x", Tags: proxied}, Candidate{Member: "y", Tags: proxied, Running: 1}
	one, two := Placement{Tags: web}, Placement{Tags: map[string]string{"role": "web:2"}}
	nine, all := Placement{Tags: map[string]string{"role": "web:9"}}, Placement{Tags: web, Targets: TargetsAll}
	tests := map[string]struct {
		placement  Placement
		candidates []Candidate
		avoid      string
		want       string
	}{
		"the least busy that matches":                  {one, []Candidate{a, b, c, db}, "", "b"},
		"as many as asked, the least busy first":       {two, []Candidate{a, b, c, db}, "", "b c"},
		"all that match where fewer do":                {nine, []Candidate{a, b, c, db}, "", "b c a"},
		"one that lags is passed over":                 {one, []Candidate{lags, a}, "", "a"},
		"one that lags, if the others are full":        {one, []Candidate{full, lags}, "", "lags"},
		"one that lags comes last":                     {nine, []Candidate{lags, a, b}, "", "b a lags"},
		"nobody":                                       {one, nil, "", ""},
		"nobody matches":                               {two, []Candidate{db}, "", ""},
		"a full member is passed over":                 {one, []Candidate{a, full}, "", "a"},
		"nothing while all are full":                   {one, []Candidate{full, db}, "", ""},
		"not fewer because one is full":                {two, []Candidate{a, full}, "", ""},
		"all, by name, however busy":                   {all, []Candidate{full, c, b, db, a}, "", "a b c full"},
		"all, though one is to be avoided":             {all, []Candidate{a, b}, "b", "a b"},
		"one to avoid":                                 {one, []Candidate{a, b, c}, "b", "c"},
		"several to avoid":                             {one, []Candidate{a, b, c}, "b c", "a"},
		"to be avoided, but no other matches":          {one, []Candidate{b, db}, "b", "b"},
		"to be avoided, and the other is full for now": {one, []Candidate{b, full}, "b", ""},
		"one that offers the executor":                 {Placement{Executor: "http"}, []Candidate{a, b}, "", "b"},
		"one that may offer any executor":              {Placement{Executor: "kafka"}, []Candidate{a, b, c}, "", "c"},
		"a port is not a member count":                 {Placement{Tags: proxied}, []Candidate{x, y}, "", "x"},
		"a number after a port is": {
			Placement{Tags: map[string]string{"proxy": "10.0.0.1:80:2"}}, []Candidate{x, y}, "", "x y",
		},
		"all that offer the executor": {
			Placement{Executor: "shell", Targets: TargetsAll}, []Candidate{a, b, c}, "", "a b c",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			for key := range uint64(20) {
				got := strings.Join(test.placement.Choose(test.candidates, key, strings.Fields(test.avoid)...), " ")
				if got != test.want {
					t.Fatalf("key %d: got %q, want %q", key, got, test.want)
				}
			}
		})
	}
}

// Every choice satisfies the documentation of Choose.
func TestChooseAsPromised(t *testing.T) {
	role := rapid.SampledFrom([]string{"web", "db"})
	few := rapid.IntRange(0, 3)
	rapid.Check(t, func(t *rapid.T) {
		p := Placement{Tags: map[string]string{"role": fmt.Sprintf("web:%d", rapid.IntRange(1, 5).Draw(t, "n"))}}
		var candidates []Candidate
		for i := range rapid.IntRange(0, 8).Draw(t, "members") {
			candidates = append(candidates, Candidate{
				Member:  fmt.Sprint("m", i),
				Tags:    map[string]string{"role": role.Draw(t, "role")},
				Running: few.Draw(t, "running"),
				Slots:   few.Draw(t, "slots"),
			})
		}
		avoid := rapid.SliceOfN(rapid.SampledFrom([]string{"m0", "m1", "m2", "elsewhere"}), 0, 3).Draw(t, "avoid")
		key := rapid.Uint64().Draw(t, "key")
		given := slices.Clone(candidates)
		chosen := p.Choose(candidates, key, avoid...)
		if fmt.Sprint(candidates) != fmt.Sprint(given) {
			t.Fatalf("the candidates were %v and are %v", given, candidates)
		}
		again := p.Choose(rapid.Permutation(candidates).Draw(t, "order"), key, avoid...)
		if !slices.Equal(again, chosen) {
			t.Fatalf("in one order %v, in another %v", chosen, again)
		}

		matching := slices.DeleteFunc(slices.Clone(candidates), func(c Candidate) bool {
			return c.Tags["role"] != "web"
		})
		isAvoided := func(c Candidate) bool { return slices.Contains(avoid, c.Member) }
		if others := slices.DeleteFunc(slices.Clone(matching), isAvoided); len(others) > 0 {
			matching = others
		}
		free := slices.DeleteFunc(slices.Clone(matching), func(c Candidate) bool {
			return c.Slots > 0 && c.Running >= c.Slots
		})
		wanted := min(p.Count(), len(matching))
		if len(free) < wanted {
			wanted = 0
		}
		if len(chosen) != wanted {
			t.Fatalf("chose %v; want %d of %v", chosen, wanted, free)
		}
		load := -1
		for _, member := range chosen {
			i := slices.IndexFunc(free, func(c Candidate) bool { return c.Member == member })
			if i < 0 || free[i].Running < load {
				t.Fatalf("chose %v of %v: %s is not free, not there, chosen twice, or out of order",
					chosen, free, member)
			}
			load = free[i].Running
			free = slices.Delete(free, i, i+1)
		}
		for _, c := range free {
			if wanted > 0 && c.Running < load {
				t.Fatalf("chose %v, the last with %d running; %v is less busy", chosen, load, c)
			}
		}
	})
}

// Over many keys, equal members are chosen equally often, and consecutive choices are independent.
func TestChooseIsEven(t *testing.T) {
	const members, keys = 10, 10_000
	var candidates []Candidate
	for i := range members {
		candidates = append(candidates, Candidate{Member: fmt.Sprint("member-", i)})
	}
	counts, pairs := map[string]int{}, map[string]int{}
	last := ""
	for key := range uint64(keys) {
		member := Placement{}.Choose(candidates, key)[0]
		counts[member]++
		pairs[last+member]++
		last = member
	}
	for _, c := range candidates {
		if n := counts[c.Member]; n < 850 || n > 1150 {
			t.Errorf("%s was chosen %d times of %d; want about %d", c.Member, n, keys, keys/members)
		}
		for _, next := range candidates {
			if n := pairs[c.Member+next.Member]; n < 50 || n > 150 {
				t.Errorf("%s was followed by %s %d times of %d; want about %d",
					c.Member, next.Member, n, keys, keys/members/members)
			}
		}
	}
}

func TestShortfall(t *testing.T) {
	type tags = map[string]string
	cluster := lineup("db1 rack=07 role=db", "web1 rack=12 role=web", "web2 role=web zone=a")
	http := lineup("db1 role=db")
	http[0].Executors = []string{"http"}
	full := lineup("a", "b", "c", "d", "e")
	for i := range full {
		full[i].Running, full[i].Slots = 1, 1
	}
	for name, test := range map[string]struct {
		placement  Placement
		candidates []Candidate
		want       string
	}{
		"somebody matches": {Placement{Tags: tags{"role": "web:2"}}, cluster, ""},
		"no tags":          {Placement{}, cluster, ""},
		"nobody is there":  {Placement{}, nil, "no member is alive"},
		"an unknown value": {
			Placement{Tags: tags{"rack": "7", "role": "db"}}, cluster, "no member has rack=7; db1 has rack=07, role=db",
		},
		"the count is not part of the value": {
			Placement{Tags: tags{"rack": "7:2"}}, cluster, "no member has rack=7; db1 has rack=07",
		},
		"each alone, not together": {
			Placement{Tags: tags{"rack": "12", "role": "db"}},
			cluster,
			"no member has rack=12 and role=db; db1 has rack=07, role=db; web1 has role=web, rack=12",
		},
		"an unknown name": {
			Placement{Tags: tags{"rak": "12", "role": "web"}},
			cluster,
			"no member has rak=12; web1 has rack=12, role=web; web2 has no rak, role=web",
		},
		"nothing like it": {
			Placement{Tags: tags{"gpu": "yes"}},
			lineup("a dc=dc1", "b dc=dc1"),
			"no member has gpu=yes; a has no gpu; b has no gpu",
		},
		"a value of several words": {
			Placement{Tags: tags{"os": "Debian 12"}}, cluster[:1], `no member has os="Debian 12"; db1 has no os`,
		},
		"an executor": {
			Placement{Tags: tags{"role": "db"}, Executor: "shell"},
			http,
			"no matching member offers the executor shell: db1",
		},
		"all are full": {Placement{}, full, "no free slot on a, b, c and 2 more"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := test.placement.Shortfall(test.candidates); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

// The text is one line for any cluster and tags, and is non-empty exactly if no member is chosen.
func TestShortfallIsShort(t *testing.T) {
	text := rapid.OneOf(rapid.StringMatching(`[a-c]{1,2}`), rapid.StringN(0, 100, 300))
	rapid.Check(t, func(t *rapid.T) {
		tags := rapid.MapOfN(text, text, 0, 6)
		var candidates []Candidate
		for i := range rapid.IntRange(0, 5).Draw(t, "members") {
			candidates = append(candidates, Candidate{
				Member: fmt.Sprint("member-", i), Tags: tags.Draw(t, "has"),
				Running: rapid.IntRange(0, 1).Draw(t, "running"), Slots: rapid.IntRange(0, 1).Draw(t, "slots"),
			})
		}
		p := Placement{Tags: tags.Draw(t, "wants")}
		got := p.Shortfall(candidates)
		if (got == "") != (p.Choose(candidates, 1) != nil) || len(got) > 1200 || strings.ContainsAny(got, "\r\n") {
			t.Fatalf("%d bytes: %s", len(got), got)
		}
	})
}

// Among a thousand members, the text names the closest match.
func TestShortfallOfAThousand(t *testing.T) {
	var lines []string
	for i := range 1000 {
		lines = append(lines, fmt.Sprintf("member-%04d dc=dc1 region=global rack=%04d role=web", i, i))
	}
	got := Placement{Tags: map[string]string{"rack": "077", "role": "web"}}.Shortfall(lineup(lines...))
	if want := "no member has rack=077; member-0077 has rack=0077, role=web"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestShortfallNamesDrainingMembers(t *testing.T) {
	p := Placement{Tags: map[string]string{"role": "web"}, Executor: "shell"}
	web := map[string]string{"role": "web"}
	a, b := Candidate{Member: "a", Tags: web, Drains: true}, Candidate{Member: "b", Tags: web}
	if got, want := p.Shortfall([]Candidate{a}), "every matching member is draining: a"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := p.Shortfall([]Candidate{a, b}); got != "" {
		t.Errorf("with one that does not: %q", got)
	}
	for key := range uint64(20) {
		if got := p.Choose([]Candidate{a, b}, key); len(got) != 1 || got[0] != "b" {
			t.Errorf("chose %q", got)
		}
	}
}

func TestObstaclesHaveTheirKind(t *testing.T) {
	busy := Candidate{Slots: 1, Running: 1}
	for name, c := range map[string]struct {
		p      Placement
		member Candidate
		want   ObstacleKind
	}{
		"a free member": {Placement{}, Candidate{}, NoObstacle},
		"a tag":         {Placement{Tags: map[string]string{"state": "is draining"}}, busy, MissingTag},
		"a tag of the scope": {
			Placement{Confinement: &Confinement{Members: map[string]string{"team": "a"}}}, busy, OutOfScope,
		},
		"the scope's user":  {Placement{Confinement: &Confinement{User: "ann"}}, busy, OutOfScope},
		"an executor":       {Placement{Executor: "docker"}, Candidate{Executors: []string{"shell"}}, MissingExecutor},
		"an older release":  {Placement{}, Candidate{Drains: true, Outdated: true}, TooOld},
		"more than it has":  {Placement{Uses: map[string]int64{"slots": 2}}, busy, TooSmall},
		"draining and full": {Placement{}, Candidate{Drains: true, Slots: 1, Running: 1}, Draining},
		"no slot":           {Placement{}, busy, Full},
		"a resource in use": {
			Placement{Uses: map[string]int64{"gpu": 1}},
			Candidate{Has: map[string]int64{"gpu": 1}, Used: map[string]int64{"gpu": 1}},
			Full,
		},
	} {
		c.member.Member = "m1"
		one, all := ObstacleOf(c.p, c.member), ShortfallOf(c.p, []Candidate{c.member})
		if one.Kind != c.want || all.Kind != c.want {
			t.Errorf("%s: got %+v and %+v, want the kind %d", name, one, all, c.want)
		}
	}
	if got := ShortfallOf(Placement{}, nil); got.Kind != NoMember {
		t.Errorf("without members: got %+v", got)
	}
}
