// Package repotest tests the repository as a whole: which package imports which, that the pages agree with the
// code, and that released names stay. It has no code but its tests.
package repotest

import (
	"flag"
	"log"
	"os"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the lists of exported names")

// TestMain runs the tests in the root of the module, so that paths read as they do in the docs.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
