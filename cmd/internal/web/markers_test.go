package web

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The pages recognize a few texts of the API, and markers.js says which package writes each.
func TestMarkersAreStillWritten(t *testing.T) {
	claims := regexp.MustCompile(`Written in (\S+) as (".*")`).FindAllSubmatch(Find("markers.js").plain, -1)
	if len(claims) == 0 {
		t.Error("markers.js names no markers")
	}
	for _, claim := range claims {
		folder, marker := string(claim[1]), string(claim[2])
		files, _ := filepath.Glob("../../../" + folder + "/*.go")
		if !slices.ContainsFunc(files, func(file string) bool {
			source, _ := os.ReadFile(file)
			return !strings.HasSuffix(file, "_test.go") && strings.Contains(string(source), marker)
		}) {
			t.Errorf("markers.js reads %s, which %s no longer writes: change both", marker, folder)
		}
	}
}
