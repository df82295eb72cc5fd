// Package receiver names the receivers of notifications that the cluster stores.
//
// Such a receiver is nothing but a secret, reserved for admins and without a scope. The secret's name has the service
// and the receiver's name, and its value is the URL and the key. So a receiver is encrypted, replicated, audited and
// restored as any secret is, and the state knows which notifications to queue without opening it.
package receiver

import (
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// SecretPrefix begins the names of the secrets that are receivers.
const SecretPrefix = "orrery.receiver."

// Max is how many receivers one list can have. It exceeds any real need, and is low enough to notify all concurrently.
const Max = 20

// Webhook is the service that takes Orrery's own JSON.
const Webhook = "webhook"

// IncidentsSuffix follows the name of a chat or of [Webhook] if the receiver gets incidents instead of events.
const IncidentsSuffix = "-incidents"

// ID identifies a stored receiver.
type ID struct {
	Service string // such as slack, or slack-incidents
	Name    string
}

// SecretName returns the name of the receiver's secret.
func (id ID) SecretName() string { return SecretPrefix + id.Service + "." + id.Name }

// Secret is a secret as it is stored or listed.
type Secret interface {
	GetName() string
	GetScope() string
	GetAdmin() bool
}

// Of returns the receiver that a secret is, or the zero value and false.
func Of(secret Secret) (ID, bool) {
	rest, hasPrefix := strings.CutPrefix(secret.GetName(), SecretPrefix)
	service, name, _ := strings.Cut(rest, ".")
	if !hasPrefix || name == "" || !secret.GetAdmin() || secret.GetScope() != "" {
		return ID{}, false
	}
	return ID{service, name}, true
}

var validName = regexp.MustCompile(`^[\w-]{1,64}$`)

// CheckName checks the name of a new receiver. The error has code Invalid, and does not quote what may be a URL.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return check.Invalidf("name: expected 1 to 64 ASCII letters, digits, '_' and '-'")
	}
	return nil
}
