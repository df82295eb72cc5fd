package records

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

// Keys are hashed and stored, so none of them may ever change.
func TestKeysNeverChange(t *testing.T) {
	const one, two, three, second = "0000000000000001", "0000000000000002", "0000000000000003", "800000003b9aca00"
	const at = int64(time.Second)
	for _, test := range [][2]string{
		{Meta.Key(), "meta"},
		{Jobs.Key(1), "job/" + one},
		{Names.Key("a"), "name/a"},
		{Days.Key(at), "day/" + second},
		{Definitions.Key(1, 2), "def/" + one + "/" + two},
		{Named.Key("pause/a", 2), "named/pause/a/" + two},
		{Due.Key(at, 1), "due/" + second + "/" + one},
		{RequestAges.Key(at, "r"), "asked/" + second + "/r"},
		{Bookings.Key(1, "k"), "book/" + one + "/k"},
		{DoneBookings.Key(1, at, "k"), "spent/" + one + "/" + second + "k"},
		{Open.Key(1, 2, 3), "open/" + one + "/" + two + "/" + three},
		{Queued.Key(1, "c", 2), "queue/" + one + "/c/" + two},
		{Queued.KeyOnDate(1, "w", 2, 3), "queue/" + one + "/w/" + two + "/" + three},
		{Timers.Key(at, 1, 2, 3), "timer/" + second + "/" + one + "/" + two + "/" + three},
	} {
		if test[0] != test[1] {
			t.Errorf("key %q, want %q", test[0], test[1])
		}
	}
}

func TestKeysAreParsedAsTheyWereBuilt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		at := rapid.Int64().Draw(t, "at")
		owner := rapid.Uint64().Draw(t, "owner")
		id := rapid.Uint64().Draw(t, "id")
		name := rapid.StringMatching(`[a/]{0,20}`).Draw(t, "name")
		for _, test := range [][2]string{
			{fmt.Sprint(Names.Name(Names.Key(name))), name},
			{fmt.Sprint(Runs.Owner(Runs.Key(owner, id)), LastNumber(Runs.Key(owner, id))), fmt.Sprint(owner, id)},
			{fmt.Sprint(Open.Owner(Open.Key(owner, 7, id))), fmt.Sprint(owner)},
			{fmt.Sprint(Due.Time(Due.Key(at, id))), fmt.Sprint(at)},
			{fmt.Sprint(RequestAges.Split(RequestAges.Key(at, name))), fmt.Sprint(at, name)},
			{fmt.Sprint(Bookings.Split(Bookings.Key(owner, name))), fmt.Sprint(owner, name)},
			{fmt.Sprint(DoneBookings.Split(DoneBookings.Key(owner, at, name))), fmt.Sprint(owner, at, name)},
			{fmt.Sprint(Timers.Split(Timers.Key(at, id, 7, owner))), fmt.Sprint(at, id, 7, owner)},
		} {
			if test[0] != test[1] {
				t.Fatalf("parsed %q, want %q", test[0], test[1])
			}
		}
	})
}

func TestInstantsSortLikeTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := rapid.Int64().Draw(t, "a"), rapid.Int64().Draw(t, "b")
		if cmp.Compare(Instant(a), Instant(b)) != cmp.Compare(a, b) {
			t.Fatalf("%s and %s", Instant(a), Instant(b))
		}
	})
}

func TestEverySpaceIsFoundByItsKeys(t *testing.T) {
	for _, s := range All() {
		key := s.Prefix
		if strings.HasSuffix(key, "/") {
			key += "a/b"
		}
		if SpaceOf(key) != s || layoutOf(s.Prefix).Bundled != s.Bundled {
			t.Errorf("%s is in the space %v, and bundled is %v", key, SpaceOf(key), layoutOf(s.Prefix).Bundled)
		}
		if s.Derived && s.Record != nil {
			t.Errorf("the index %s has records", s.Prefix)
		}
	}
	if SpaceOf("later/a") != nil || layoutOf("due").Bundled {
		t.Error("an unknown key has a space")
	}
}
