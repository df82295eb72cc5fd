//go:build unix

package hermetic

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
)

// restarted is the variable that holds the process ID of the restarted program. Its children inherit it.
const restarted = "HERMETIC_TEST_PID"

// heapGrowth replaces the caller's GOGC, in percent. The heaps of tests are small and short-lived, so Go's default
// would collect them all the time.
const heapGrowth = 400

// kept matches the variables of the caller that tests inherit.
var kept = regexp.MustCompile(`^(` + strings.Join([]string{
	`PATH|TMPDIR|DOCKER_HOST|XDG_RUNTIME_DIR|SUDO_UID|SSL_CERT_(FILE|DIR)`, // tools
	`KUBE`, // a Kubernetes that is already built
	`GO(ROOT|FLAGS|TOOLCHAIN|TMPDIR|WORK|CACHEPROG|COVERDIR)|CGO_\w+|CC`, // builds
	`GO(PROXY|NOPROXY|PRIVATE|SUMDB|NOSUMDB|INSECURE|AUTH)`,              // downloads
	`GO(DEBUG|MAXPROCS|RACE|TRACEBACK)`,                                  // debugging
	`LONG|LIVE_(FORMER|SIXTH|LOGS)|SKIP|SKIP_LOG|RAPID_\w+`,              // the choice of tests
	`LD_PRELOAD|FAKETIME\w*`,                                             // the clock of .ci/at
}, "|") + `)=`)

func init() {
	// go test always passes this flag. A test that starts its own program does not, and chooses the environment.
	if slices.Contains(os.Args, "-test.paniconexit0") && os.Getenv(restarted) == "" {
		panic("hermetic: " + restart().Error())
	}
	if os.Getenv(restarted) != fmt.Sprint(os.Getpid()) {
		return // a child of a test
	}
	debug.SetGCPercent(heapGrowth)
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} { // the only ones that a Go program leaves ignored
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s) // a child inherits "ignored", but not "caught"
		}
	}
}

// restart replaces the process with the same program in the tests' surroundings. It returns only on failure.
func restart() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	env, err := environment()
	if err != nil {
		return err
	}
	syscall.Umask(0o022)
	return syscall.Exec(program, os.Args, env)
}

func environment() ([]string, error) {
	cache := cacheDir()
	home := filepath.Join(cache, "orrery-test-home")
	if err := os.MkdirAll(home, 0o755); err != nil {
		return nil, err
	}
	folders, err := goFolders()
	if err != nil {
		return nil, err
	}
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool { return !kept.MatchString(variable) })
	given := []string{
		fmt.Sprint(restarted, "=", os.Getpid()),
		"TZ=UTC",
		"LANG=C.UTF-8",
		"HOME=" + home,
		"XDG_CACHE_HOME=" + cache,
	}
	return slices.Concat(inherited, folders, given), nil
}

// cacheDir returns the user's folder for caches, or the temporary folder if there can be none.
func cacheDir() string {
	dir, err := os.UserCacheDir()
	if err != nil || os.MkdirAll(dir, 0o700) != nil {
		return os.TempDir()
	}
	return dir
}

// goFolders returns the variables with which the go command still finds what it keeps in the caller's home.
func goFolders() (env []string, err error) {
	text, err := exec.Command("go", "env", "-json", "GOENV", "GOPATH", "GOCACHE", "GOMODCACHE").Output()
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	var values map[string]string
	if err := json.Unmarshal(text, &values); err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	for name, value := range values {
		env = append(env, name+"="+value)
	}
	return env, nil
}
