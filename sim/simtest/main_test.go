package simtest_test

import (
	"flag"
	"os"
	"testing"
)

// TestMain makes the suite fast and repeatable, unless flags say otherwise. Some properties fail on purpose.
// They leave no files, and are shrunk completely on any machine, because tests inspect the result.
func TestMain(m *testing.M) {
	usual := map[string]string{
		"rapid.checks": "8", "rapid.steps": "10", "rapid.shrinktime": "5m", "rapid.nofailfile": "true",
	}
	flag.Parse()
	flag.Visit(func(f *flag.Flag) { delete(usual, f.Name) })
	for name, value := range usual {
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}
