// Package repotest tests the repository as a whole: which package imports which, that the pages agree with the
// code, and that released names stay. It has no code but its tests.
package repotest

import (
	"flag"
	"io/fs"
	"log"
	"os"
	"path/filepath"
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

// TestAnEditEndsTheCachedPass lists every folder by its absolute path. go test repeats a cached pass until a file that the
// tests have read changes, but it does not see the Chdir of TestMain, and so watches the wrong relative paths.
func TestAnEditEndsTheCachedPass(t *testing.T) {
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "out") {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
