package gateway

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// AdmitWorker admits a remote worker with the caller's token. Repeating it is harmless.
func (c *Client) AdmitWorker(name string, keyHash []byte) error {
	admit := &orrerypb.WriteWorker{
		Change: &orrerypb.WriteWorker_Admit{Admit: &orrerypb.AdmitWorker{Name: name, KeyHash: keyHash}},
	}
	_, err := c.write(change{
		action: store.ActionAdmitWorker,
		target: name,
		body:   &orrerypb.Request{Body: &orrerypb.Request_WriteWorker{WriteWorker: admit}},
	})
	return err
}

// TokenOnLeader returns the token with a hash, or nil if the leader has none. Unlike [Client.Identify], it fails
// without a leader.
func (c *Client) TokenOnLeader(hash []byte) (*orrerypb.TokenRecord, error) {
	response, err := c.readFromLeader(&orrerypb.Request{
		Body: &orrerypb.Request_Identify{Identify: &orrerypb.IdentifyRequest{Hash: hash}},
	})
	if len(response.GetTokens()) == 0 {
		return nil, err
	}
	return response.GetTokens()[0], err
}
