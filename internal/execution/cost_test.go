package execution

import (
	"math"
	"testing"
)

func TestCostsAddUpInAnyOrder(t *testing.T) {
	for name, c := range map[string]struct{ a, b, want Cost }{
		"not measured":          {Cost{}, Cost{1, 20, true}, Cost{1, 20, true}},
		"the larger process":    {Cost{1, 30, false}, Cost{2, 20, false}, Cost{3, 30, false}},
		"a size above a bound":  {Cost{1, 30, false}, Cost{2, 20, true}, Cost{3, 30, false}},
		"a size at a bound":     {Cost{1, 20, false}, Cost{2, 20, true}, Cost{3, 20, false}},
		"a size below a bound":  {Cost{1, 10, false}, Cost{2, 20, true}, Cost{3, 20, true}},
		"the sum does not wrap": {Cost{CPU: math.MaxInt64 - 1}, Cost{CPU: 2}, Cost{CPU: math.MaxInt64}},
	} {
		if ab, ba := AddCosts(c.a, c.b), AddCosts(c.b, c.a); ab != c.want || ba != c.want {
			t.Errorf("%s: %+v and %+v, want %+v", name, ab, ba, c.want)
		}
	}
}
