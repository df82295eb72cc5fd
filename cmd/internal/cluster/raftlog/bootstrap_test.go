package raftlog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// views sets which servers, by number, each server initially knows through gossip, including itself.
func (c *cluster) views(expect int, views ...string) {
	c.view = func(viewer int, known []Server) (list []Server) {
		for i, s := range known {
			s.Expect = expect
			if views == nil || strings.Contains(views[viewer], fmt.Sprint(i+1)) {
				list = append(list, s)
			}
		}
		return list
	}
}

// agree fails if two servers were given different entries.
func (b *books) agree() {
	b.c.t.Helper()
	type entry struct {
		data string
		term uint64
		of   string
	}
	first := map[uint64]entry{}
	for i, k := range b.all {
		for _, e := range k.entries {
			is, known := entry{string(e.Entry), e.Term, b.c.servers[i].name}, first[e.Index]
			if known.of == "" {
				first[e.Index] = is
			} else if known.data != is.data || known.term != is.term {
				b.c.t.Fatalf("entry %d is %+v and %+v", e.Index, known, is)
			}
		}
	}
}

// Three of five servers bootstrap, and gossip is inconsistent: two groups each know three servers and
// share one.
func TestOnlyOneClusterBootstraps(t *testing.T) {
	for name, views := range map[string][]string{
		"the shared one knows the first group":  {"125", "125", "345", "345", "125"},
		"the shared one knows the second group": {"125", "125", "345", "345", "345"},
		"the shared one knows all":              {"125", "125", "345", "345", "12345"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 5, false, func(cfg *Config) {
				cfg.Expect = 3
				cfg.tune = steady
			})
			b := keepBooks(c)
			c.views(3, views...)
			for _, s := range c.servers {
				s.start()
			}
			settled := func(s *server) bool {
				leader, _ := s.log.Leader()
				return (s.log.Bootstrapped() && leader != "") || s.log.BootstrapError() != nil
			}
			c.reaches("that both groups have tried", func() bool {
				return settled(c.servers[0]) && settled(c.servers[2])
			})
			written := map[int]bool{}
			c.reaches("that the leaders have written", func() bool {
				for i, k := range b.all {
					if k.term != 0 && !written[i] {
						written[i] = true
						c.servers[i].log.Propose(1, k.term, []byte("by "+c.servers[i].name))
					}
				}
				for i := range written {
					if !b.all[i].has("by " + c.servers[i].name) {
						return false
					}
				}
				return len(written) > 0 ||
					!slices.ContainsFunc(c.servers, func(s *server) bool { return s.log.Bootstrapped() })
			})
			c.views(3)
			c.gossip()
			b.write("after they have met")
			b.agree()
		})
	}
}

// Servers start, crash and discover each other in random order.
func TestBootstrapInAnyOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			chance := rand.New(rand.NewPCG(seed, 0))
			const n = 5
			c := newCluster(t, n, seed%3 == 0, func(cfg *Config) { cfg.Expect = 3 })
			b := keepBooks(c)
			var views [n]string
			for i := range views {
				views[i] = fmt.Sprint(i + 1)
			}
			steps := chance.Perm(n * n)
			for _, step := range steps {
				viewer, other := step/n, step%n
				switch s := c.servers[other]; {
				case s.life == 0:
					s.start()
				case chance.IntN(8) == 0:
					s.crash()
				}
				if !strings.Contains(views[viewer], fmt.Sprint(other+1)) {
					views[viewer] += fmt.Sprint(other + 1)
				}
				c.views(3, views[:]...)
				c.gossip()
				enough := chance.IntN(30)
				c.reaches("the next step", func() bool { enough--; return enough < 0 })
			}
			for _, s := range c.servers {
				if s.life == 0 {
					s.start()
				}
			}
			c.views(3)
			c.gossip()
			c.reaches("a cluster", func() bool {
				c.gossip()
				return slices.ContainsFunc(b.all, func(k *book) bool { return k.term != 0 })
			})
			b.write("the end")
			b.agree()
		})
	}
}
