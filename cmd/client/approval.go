package client

import "context"

// Decision accompanies the answer to an [Approval].
type Decision struct {
	Note   string `json:"note,omitempty"`   // for the execution and the audit log; at most 500 bytes
	Digest string `json:"digest,omitempty"` // of the Approval that the person has seen; "": whatever is asked now
}

// Approve lets a run start that waits for an approval. The error is Conflict if it does not wait, or the digest is
// no longer that of its question.
func (c *Client) Approve(ctx context.Context, run Run, d Decision) error {
	_, err := c.act(ctx, run, "approve", d)
	return err
}

// Reject ends a run that waits for an approval. Its errors are those of [Client.Approve].
func (c *Client) Reject(ctx context.Context, run Run, d Decision) error {
	_, err := c.act(ctx, run, "reject", d)
	return err
}
