package gateway

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A secret becomes the key of a call trigger when it is set, or when a job begins to use it. Both are refused if no
// caller could prove that key. Pairs that are already stored stay as they are.

// stripeKey matches what follows whsec_ in a key of Stripe, which signs with the whole text.
var stripeKey = regexp.MustCompile(`^\w+$`)

// keyFlaw says why no call can be verified with a key, without quoting it, or returns "".
func keyFlaw(key string) string {
	encoded, isSigning := strings.CutPrefix(key, "whsec_")
	raw, err := base64.StdEncoding.DecodeString(encoded)
	switch {
	case key != strings.TrimSpace(key):
		return "begins or ends with white space: remove it"
	case strings.ContainsFunc(key, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf) }):
		return "contains a line break or an invisible character: expected one line of text"
	case isSigning && (err != nil || len(raw) == 0) && !stripeKey.MatchString(encoded):
		return "is not base64 after whsec_: copy the sender's whole signing secret"
	case strings.HasPrefix(key, "v1,whsec_"), strings.HasPrefix(key, `"whsec_`), strings.HasPrefix(key, "'whsec_"):
		return "has text before whsec_: expected the signing secret alone"
	case strings.HasPrefix(key, "whpk_"), strings.HasPrefix(key, "whsk_"):
		return "is for asymmetric signatures, which are not supported: expected a secret that begins with whsec_"
	}
	return ""
}

func flawedKey(secret, job, flaw string) error {
	return check.Invalidf("secret %q cannot verify the calls of job %q, as its value %s", secret, job, flaw)
}

// checkKey rejects a value for a secret that a call trigger uses.
func (c *Client) checkKey(name, value string) (invalid error) {
	flaw := keyFlaw(value)
	if flaw == "" {
		return nil
	}
	err := c.EachJob(&orrerypb.ListJobsRequest{Disabled: OnlyEnabled}, func(v *orrerypb.JobView) bool {
		if job := DefinitionOf(v); slices.Contains(job.CallSecrets(), name) {
			invalid = flawedKey(name, job.Name, flaw)
		}
		return invalid == nil
	})
	if err != nil {
		return err
	}
	return invalid
}

// checkKeysOf is CheckKeys for a write.
func (c *Client) checkKeysOf(put *orrerypb.PutJobRequest) error {
	if len(put.GetJob().GetTriggers()) == 0 {
		return nil
	}
	return c.CheckKeys(wire.ToJob(put.GetJob()))
}

// CheckKeys rejects a job that gets a call trigger with a flawed key; the error is Invalid. It passes over the secrets
// that this member cannot open, or that the caller may not know of.
func (c *Client) CheckKeys(j job.Job) error {
	names := j.CallSecrets()
	if len(names) == 0 {
		return nil
	}
	secrets, _ := c.SealedSecrets(names)
	for _, secret := range secrets {
		key, err := c.gateway.vault.Open(secret.GetName(), secret.GetSealed())
		if flaw := keyFlaw(key); err == nil && flaw != "" {
			stored, _ := c.LatestJob(j.Name)
			if !slices.Contains(DefinitionOf(stored).CallSecrets(), secret.GetName()) {
				return flawedKey(secret.GetName(), j.Name, flaw)
			}
		}
	}
	return nil
}
