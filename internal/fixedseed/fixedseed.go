// Package fixedseed makes random tests draw the same cases in every run. The tests of each package that uses rapid
// import it. RAPID_SEED=N or -rapid.seed N chooses another seed, as `make campaign` does.
package fixedseed

import (
	"flag"

	_ "pgregory.net/rapid" // defines the flag
)

// usual is the seed unless the caller chooses one. rapid takes 0 as a request for a random one.
const usual = "1"

func init() {
	if Seed() != 0 {
		return
	}
	if err := flag.Lookup("rapid.seed").Value.Set(usual); err != nil {
		panic("fixedseed: " + err.Error())
	}
}

// Seed returns rapid's seed, for tests that draw their cases by other means. They must print it when they fail.
func Seed() uint64 {
	return flag.Lookup("rapid.seed").Value.(flag.Getter).Get().(uint64)
}
