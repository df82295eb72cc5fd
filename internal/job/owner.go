package job

import (
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// MaxOwners is the maximum number of addresses in an owner_email. More belong in a mailing list.
const MaxOwners = 10

// mailWord is a part of an address between dots.
const mailWord = `[^\s@<>()"\\:.]+`

var (
	// mailAddress matches an address, or a mailbox without a domain. A name that starts with #
	// is more likely a chat channel.
	mailAddress = regexp.MustCompile(
		`^(?:` + mailWord + `(?:\.` + mailWord + `)*@` + mailWord + `(?:\.` + mailWord + `)*|[\pL\pN_][\pL\pN_.+-]*)$`,
	)
	mailNamed  = regexp.MustCompile(`^([^<>]*)<\s*([^<>]*?)\s*>$`)
	mailQuoted = regexp.MustCompile(`"[^"]*"\s*<`)
)

// MailAddresses returns the addresses in an owner_email. Commas, semicolons, line breaks or
// spaces separate them, and each may follow a name, as in Ann Lee <ann@example.com>. A single
// word without an @ is a mailbox at the mail server. There are at most MaxOwners. An error has
// code Invalid and says what would be accepted.
func MailAddresses(text string) (all []string, err error) {
	for item := range strings.FieldsFuncSeq(mailQuoted.ReplaceAllString(text, "<"), func(r rune) bool {
		return strings.ContainsRune(",;\r\n", r)
	}) {
		item = strings.TrimSpace(item)
		addresses := strings.Fields(item)
		named := mailNamed.FindStringSubmatch(item)
		if named != nil && (!strings.Contains(named[1], "@") || strings.TrimSpace(named[1]) == named[2]) {
			addresses = named[2:]
		}
		for _, address := range addresses {
			address = strings.TrimPrefix(address, "mailto:")
			if len(address) > 1 && strings.ContainsAny(address[:1], `"'`) && address[0] == address[len(address)-1] {
				address = address[1 : len(address)-1]
			}
			if !mailAddress.MatchString(address) || (len(addresses) > 1 && !strings.Contains(address, "@")) {
				return nil, check.Invalidf("%s: expected email addresses such as ops@example.com, separated by commas",
					check.Quote(item))
			}
			all = append(all, address)
		}
	}
	if len(all) > MaxOwners {
		return nil, check.Invalidf("has %d addresses: expected at most %d", len(all), MaxOwners)
	}
	return all, nil
}

// checkOwner accepts any text from jobs with Dkron's rules: see warnOwner.
func (j Job) checkOwner(cfg ClusterConfig) error {
	if j.asDkron(cfg) {
		return nil
	}
	return CheckOwnerEmail(j.OwnerEmail)
}

// CheckOwnerEmail checks the field owner_email of a job or scope. The error has code Invalid.
func CheckOwnerEmail(text string) error {
	if _, err := MailAddresses(text); err != nil {
		return check.OfValue("owner_email", err)
	}
	return nil
}

// warnOwner warns of an owner_email that was accepted although it is invalid.
func (j Job) warnOwner() []string {
	if _, err := MailAddresses(j.OwnerEmail); err != nil {
		return []string{"owner_email " + err.Error() + "; no mail is sent"}
	}
	return nil
}
