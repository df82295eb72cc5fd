package lineage

import "testing"

func TestTwoHomesHaveNoIncarnationInCommon(t *testing.T) {
	const now = 1_800_000_000
	homes := map[uint64]string{}
	for least := uint64(now); least < now+3*series; least++ {
		for _, home := range []string{"original", "copy"} {
			got := Incarnation(home, least)
			if other := homes[got]; got < least || got >= least+series || (other != "" && other != home) {
				t.Fatalf("from %d on, %s got %d, which %q had", least, home, got, other)
			}
			homes[got] = home
		}
	}
}
