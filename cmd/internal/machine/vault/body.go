package vault

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// bodyName is the name under which bodies are sealed. No secret or parameter has it.
const bodyName = "body:"

// KeepBody returns what to keep of a call or message from which found values were taken. That is nil if every
// parameter got one. Otherwise from may have a mistake, and a retry reads the body again.
func (v *Vault) KeepBody(body []byte, params job.Params, found int) *orrerypb.Body {
	switch {
	case found == len(params):
		return nil
	case len(body) > job.MaxKeptBody:
		return &orrerypb.Body{DroppedBytes: uint64(len(body))}
	}
	if sealed, err := v.Seal(bodyName, string(body)); err == nil {
		return &orrerypb.Body{Content: sealed, Sealed: true}
	}
	return &orrerypb.Body{Content: body} // the cluster has no key, and so no secrets
}

// OpenBody returns the content of a kept body. The error has code Invalid, and says why there is none.
func (v *Vault) OpenBody(b *orrerypb.Body) ([]byte, error) {
	switch {
	case b == nil:
		return nil, check.Invalidf("its body is not kept")
	case b.GetDroppedBytes() > 0:
		return nil, check.Invalidf("its body had %d bytes, and only up to %d are kept",
			b.GetDroppedBytes(), job.MaxKeptBody)
	case !b.GetSealed():
		return b.GetContent(), nil
	}
	content, err := v.Open(bodyName, b.GetContent())
	if err != nil {
		return nil, check.Invalidf("its body was encrypted with another `encrypt` key")
	}
	return []byte(content), nil
}
