//go:build unix

package platform

import (
	"cmp"
	"context"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// User is the user that a job runs as.
type User struct {
	Name       string // or its number, if it is not in the user database
	Home       string
	Credential *syscall.Credential // nil: the supervisor's own
}

// currentUser is the supervisor's user.
var currentUser = sync.OnceValue(func() User {
	id := strconv.Itoa(os.Geteuid())
	u, _, err := lookupAccount(id)
	if err != nil {
		return User{Name: id, Home: "/"}
	}
	return User{Name: u.Username, Home: cmp.Or(u.HomeDir, "/")}
})

// findUser looks up the user in a setting, whose key is for errors: "user" or "user:group",
// each a name or number. A number that is not in the user database needs a group.
func findUser(key, text string) (User, error) {
	name, group, _ := strings.Cut(text, ":")
	u, groups, err := lookupAccount(name)
	uid, isNumber := parseID(name)
	switch {
	case err == nil:
		uid, _ = parseID(u.Uid)
	case isNumber && group != "":
		u = &user.User{Username: name}
	case isNumber:
		return User{}, check.Invalidf("%s %q: unknown user id: add a group, such as %s:%s", key, text, name, name)
	default:
		return User{}, check.Invalidf("%s %q: unknown user %q", key, text, name)
	}
	gid, err := findGroup(cmp.Or(group, u.Gid))
	if err != nil {
		return User{}, check.Invalidf("%s %q: unknown group %q", key, text, group)
	}
	credential := &syscall.Credential{Uid: uid, Gid: gid}
	for _, id := range groups {
		n, _ := parseID(id)
		credential.Groups = append(credential.Groups, n)
	}
	// A process that may not change groups can only run as its own user. For another user the kernel
	// fails the start, so no job keeps the supervisor's groups by mistake.
	credential.NoSetGroups = int(uid) == os.Geteuid() && int(gid) == os.Getegid() && !canSetGroups()
	return User{Name: u.Username, Home: cmp.Or(u.HomeDir, "/"), Credential: credential}, nil
}

func findGroup(name string) (uint32, error) {
	if n, ok := parseID(name); ok { // also if no group has it
		return n, nil
	}
	if n, ok := parseID(lookupGroupID(name)); ok {
		return n, nil
	}
	return 0, fs.ErrNotExist
}

func parseID(id string) (uint32, bool) {
	n, err := strconv.ParseUint(id, 10, 32)
	return uint32(n), err == nil
}

// CanEnter reports whether the user may enter a directory, by its mode and those of its parents.
func (u User) CanEnter(dir string) bool {
	c := u.Credential
	if c == nil || c.Uid == 0 {
		return true
	}
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	for ; ; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err != nil {
			return false
		}
		owner, mode := info.Sys().(*syscall.Stat_t), info.Mode().Perm()
		switch {
		case owner.Uid == c.Uid:
			mode >>= 6
		case owner.Gid == c.Gid || slices.Contains(c.Groups, owner.Gid):
			mode >>= 3
		}
		if mode&1 == 0 {
			return false
		}
		if dir == "/" {
			return true
		}
	}
}

// CanRun reports whether a user may run a program, by its mode and those of its directories. An unknown user is one
// who owns none of them.
func CanRun(name, program string) bool {
	u, err := findUser("user", name)
	if err != nil {
		u.Credential = &syscall.Credential{Uid: math.MaxUint32, Gid: math.MaxUint32}
	}
	return u.CanEnter(program) // the same bit permits both
}

// DefaultDir returns the default working directory of the user's jobs: the supervisor's (""), or
// the home directory as in cron if the user may not enter that.
func (u User) DefaultDir() string {
	here, err := syscall.Getwd()
	if err == nil && u.CanEnter(here) {
		return ""
	}
	if info, err := os.Stat(u.Home); err == nil && info.IsDir() && u.CanEnter(u.Home) {
		return u.Home
	}
	return "/"
}

// Releases are built without cgo, so os/user only knows /etc/passwd and /etc/group. Other accounts,
// such as those of LDAP or Active Directory, are looked up with getent and id, which use NSS.

// lookupTimeout bounds a lookup, as a directory service may be unreachable.
const lookupTimeout = 5 * time.Second

// lookupAccount returns a user by name or number, and the numbers of its groups.
func lookupAccount(name string) (u *user.User, groups []string, err error) {
	if u, err = user.Lookup(name); err != nil {
		u, err = user.LookupId(name)
	}
	if err == nil {
		groups, _ = u.GroupIds()
		return u, groups, nil
	}
	fields := getent("passwd", name)
	if len(fields) < 7 {
		return nil, nil, err
	}
	u = &user.User{Username: fields[0], Uid: fields[2], Gid: fields[3], Name: fields[4], HomeDir: fields[5]}
	return u, strings.Fields(commandOutput("id", "-G", u.Username)), nil
}

// lookupGroupID returns the number of a group by its name, or "" if there is none.
func lookupGroupID(name string) string {
	if g, err := user.LookupGroup(name); err == nil {
		return g.Gid
	}
	if fields := getent("group", name); len(fields) > 2 {
		return fields[2]
	}
	return ""
}

// getent returns the fields of an entry in a database of the system, or nil.
func getent(database, key string) []string {
	if key == "" || key[0] == '-' { // an option
		return nil
	}
	line, _, _ := strings.Cut(commandOutput("getent", database, key), "\n")
	return strings.Split(line, ":")
}

// commandOutput returns what a program writes, or "" if it fails.
func commandOutput(program string, args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, args...).Output()
	if err != nil {
		return ""
	}
	return string(out)
}

// OnlyUser returns the name of this process's user if it cannot start processes as another, or else "".
func OnlyUser() string {
	if canSetGroups() {
		return ""
	}
	return currentUser().Name
}
