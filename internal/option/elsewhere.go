package option

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// ExecutorElsewhere is the executor of a job that something else runs, such as the cron of another
// machine. No member starts it: its runs report by pings. Each due time becomes an execution that
// waits for a ping, and is missed if none comes by the job's StartDeadline or its next due time.
const ExecutorElsewhere = "elsewhere"

var elsewhereSet = &Set{
	Name:     ExecutorElsewhere,
	About:    "runs nothing: something else runs the job and reports by pings",
	together: checkUUID,
	Options:  []Option{{Name: UUID, About: "lets anyone who knows it report executions at /ping/UUID, without a key"}},
}

// UUID is the name of the only option of ExecutorElsewhere.
const UUID = "uuid"

// HashUUID returns the form in which a UUID, in either case, is looked up. The UUID itself is a credential.
func HashUUID(uuid string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.ToLower(uuid))))
}

var uuidForm = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// IsUUID reports whether a text has the form of a UUID, in either case.
func IsUUID(text string) bool { return uuidForm.MatchString(text) }

func checkUUID(v *Values) error {
	if v.Has(UUID) && !IsUUID(v.Text(UUID)) {
		return check.Fieldf("uuid", "expected 32 hexadecimal digits in groups of 8-4-4-4-12, as uuidgen prints them")
	}
	return nil
}
