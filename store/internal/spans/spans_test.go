package spans

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Quantiles are accurate to 25 %.
func TestQuantilesAreExactToAQuarter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ran := time.Duration(rapid.Int64Range(0, int64(10000*time.Hour)).Draw(t, "ran"))
		var s *orrerypb.Spans
		for range rapid.IntRange(1, 99).Draw(t, "times") {
			s = addDuration(s, ran)
		}
		for _, percent := range []int{0, 50, 99, 100} {
			if got := Quantile(s, percent); got < ran*3/4-2*time.Millisecond || got > ran*5/4+2*time.Millisecond {
				t.Fatalf("quantile %d %% of %v is %v", percent, ran, got)
			}
		}
	})
}

func TestQuantilesGrow(t *testing.T) {
	var s *orrerypb.Spans
	for i := range 100 {
		s = addDuration(s, time.Duration(i+1)*time.Second)
	}
	for _, test := range []struct {
		percent int
		want    time.Duration
	}{{0, 0}, {50, 50 * time.Second}, {95, 95 * time.Second}, {100, 100 * time.Second}} {
		if got := Quantile(s, test.percent); got < test.want*9/10 || got > test.want*5/4+2*time.Second {
			t.Errorf("quantile %d %% is %v, want about %v", test.percent, got, test.want)
		}
	}
}

// Halving keeps quantiles, and the share of failures, but forgets what happened only once.
func TestHalvingKeepsTheShape(t *testing.T) {
	var succeeded, failed *orrerypb.Spans
	for i := range 180 {
		succeeded = addDuration(succeeded, time.Duration(i+1)*time.Second)
	}
	for range 20 {
		failed = addDuration(failed, time.Second)
	}
	before := Quantile(succeeded, 50)
	halve(succeeded, failed)
	if Total(succeeded) != 90 || Total(failed) != 10 {
		t.Errorf("180 and 20 became %d and %d", Total(succeeded), Total(failed))
	}
	if after := Quantile(succeeded, 50); after < before*9/10 || after > before*11/10 {
		t.Errorf("the median was %v and is %v", before, after)
	}
	for range 109 {
		succeeded = addDuration(succeeded, time.Second)
	}
	once := addDuration(nil, 24*time.Hour)
	halve(succeeded, once)
	if trimmed(once) != nil {
		t.Errorf("a single failure is still counted: %v", once)
	}
}

// One run that hung all night must not hide the next one that does.
func TestOneLongRunIsNotUsual(t *testing.T) {
	j := &orrerypb.JobState{}
	for range 39 {
		j.Succeeded = addDuration(j.Succeeded, 20*time.Minute)
	}
	j.Succeeded = addDuration(j.Succeeded, 10*time.Hour)
	if got := UsualMaximum(j); got < 20*time.Minute || got > 25*time.Minute {
		t.Errorf("95 %% of the runs took 20 minutes, and usual is up to %v", got)
	}
}

// The result is the histogram before the attempt, and the argument is not modified.
func TestSpansWithout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s *orrerypb.Spans
		for _, ms := range rapid.SliceOfN(rapid.Int64Range(0, 1e9), 0, 99).Draw(t, "ran") {
			s = addDuration(s, time.Duration(ms)*time.Millisecond)
		}
		last := time.Duration(rapid.Int64Range(0, 1e9).Draw(t, "last")) * time.Millisecond
		with := addDuration(proto.CloneOf(s), last)
		kept := proto.CloneOf(with)
		if got := Without(with, last); !proto.Equal(got, s) || !proto.Equal(with, kept) {
			t.Fatalf("%v without %v is %v, want %v", kept, last, got, s)
		}
	})
	one := addDuration(nil, time.Minute)
	if got := Without(one, time.Hour); got != one {
		t.Errorf("without what was not counted: %v", got)
	}
}
