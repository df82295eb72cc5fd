// Package hermetic gives tests the same surroundings wherever go test is called. The tests of each package below cmd
// import it for its side effect.
//
// The test program restarts itself before any test runs. Of the caller's environment it keeps only the variables that
// find tools and caches, debug Go or select tests. It gets the zone UTC, the locale C.UTF-8, the umask 022 and a home
// folder without the caller's files. Its children ignore no signal, even under nohup or in the background of a script.
// A test that needs other values sets them itself.
//
// The date and the hour are still the machine's. `.ci/at` runs tests at another time.
package hermetic
