package gateway

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Identify returns the token or login of the state that has a hash, even an expired one, with the roles that it gives.
// It is nil if there is none. With latest, the leader is asked about one that the local state lacks, which may be a
// moment old.
func (c *Client) Identify(hash []byte, latest bool) (*orrerypb.TokenRecord, []*orrerypb.Grant, error) {
	request := &orrerypb.Request{Body: &orrerypb.Request_Identify{Identify: &orrerypb.IdentifyRequest{Hash: hash}}}
	response, err := c.read(request)
	if err == nil && len(response.GetTokens()) == 0 && latest && c.gateway.member.Leader() != "" {
		response, _ = c.readFromLeader(request)
	}
	if len(response.GetTokens()) == 0 {
		return nil, nil, err
	}
	return response.GetTokens()[0], response.GetGrants(), err
}

// GrantsOf returns the roles that the state gives a caller now. The error is Forbidden if it no longer
// knows the caller.
func (c *Client) GrantsOf(who Caller) ([]*orrerypb.Grant, error) {
	response, err := c.read(&orrerypb.Request{
		Author: who.Author(),
		Body:   &orrerypb.Request_Identify{Identify: &orrerypb.IdentifyRequest{}},
	})
	return response.GetGrants(), err
}

// Tokens returns the tokens and logins that the caller administers.
func (c *Client) Tokens() (all []api.Token, err error) {
	for after := uint64(0); ; {
		response, err := c.read(&orrerypb.Request{
			Body: &orrerypb.Request_ListTokens{ListTokens: &orrerypb.ListTokensRequest{After: after}},
		})
		for _, token := range response.GetTokens() {
			all, after = append(all, api.FromToken(token)), token.GetId()
		}
		if err != nil || !response.GetCut() {
			return all, err
		}
	}
}

// TokensWithWorkers is Tokens with the remote workers that each has admitted.
func (c *Client) TokensWithWorkers() ([]api.Token, error) {
	all, err := c.Tokens()
	if err != nil {
		return nil, err
	}
	admitted, err := c.workersByToken()
	for i := range all {
		all[i].Workers = admitted[all[i].ID]
	}
	return all, err
}

func tokenRequest(w *orrerypb.WriteToken) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_WriteToken{WriteToken: w}}
}

// CreateToken stores a token, and returns it as it is stored.
func (c *Client) CreateToken(token *orrerypb.TokenRecord) (api.Token, error) {
	if token.GetForgetAfterNs() != 0 {
	}
	if token.GetWorker() {
	}
	w, err := c.write(change{
		action: store.ActionCreateToken, target: api.TokenName(token),
		body: tokenRequest(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Create{Create: token}}),
		fits: func(a *orrerypb.Answer) bool { return len(a.GetTokens()) == 1 },
	})
	if err != nil {
		return api.Token{}, err
	}
	token.Id = w.GetTokens()[0]
	token.Author = c.Author()
	token.CreatedNs = wire.Nanos(time.Now())
	return api.FromToken(token), nil
}

// CreateLogin stores the login of a person whom the member has authenticated. Their other logins get its
// name and groups.
func (c *Client) CreateLogin(hash []byte, who Caller, until time.Time) error {
	return c.commitFor(who, &orrerypb.WriteToken{Change: &orrerypb.WriteToken_Create{Create: &orrerypb.TokenRecord{
		Hash: hash, Name: who.Name, Groups: who.Groups, ExpiresNs: wire.Nanos(until),
	}}})
}

// EndLogins ends the logins of a person whom the member has authenticated, and refused.
func (c *Client) EndLogins(who Caller) error {
	return c.commitFor(who, &orrerypb.WriteToken{Change: &orrerypb.WriteToken_EndLogins{EndLogins: true}})
}

// commitFor writes with the member's rights, in the name of a person.
func (c *Client) commitFor(who Caller, w *orrerypb.WriteToken) error {
	request := tokenRequest(w)
	request.Author = &orrerypb.Author{Who: who.Name, Person: who.Person, From: c.request.From, Member: c.gateway.self}
	_, err := c.commit(request)
	return err
}

// NamedGroups returns those of the groups to which some scope gives a role.
func (k Catalog) NamedGroups(groups []string) []string {
	named := map[string]bool{}
	for _, record := range k.records {
		for _, grant := range record.GetNamed().GetTeam().GetRoles() {
			named[access.FoldGroup(grant.GetGroup())] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(groups), func(group string) bool {
		return !named[access.FoldGroup(group)] && !named[access.GroupPrefix+access.FoldGroup(group)]
	})
}

// RevokeToken revokes a token or login.
func (c *Client) RevokeToken(id uint64) (api.Revoked, error) {
	return c.revoke(api.FormatID(id), &orrerypb.WriteToken{Change: &orrerypb.WriteToken_Revoke{Revoke: id}})
}

// RevokeTokensBy revokes the logins of a person and the tokens that the person has created.
func (c *Client) RevokeTokensBy(person string) (api.Revoked, error) {
	return c.revoke(person, &orrerypb.WriteToken{Change: &orrerypb.WriteToken_RevokeBy{RevokeBy: person}})
}

func (c *Client) revoke(target string, w *orrerypb.WriteToken) (api.Revoked, error) {
	done, err := c.write(change{action: store.ActionRevokeToken, target: target, body: tokenRequest(w)})
	if err != nil {
		return api.Revoked{}, err
	}
	admitted, _ := c.workersByToken() // the tokens are revoked anyway
	revoked := api.Revoked{IDs: []string{}, LoginsLeft: int(done.GetLoginsLeft())}
	for _, id := range done.GetTokens() {
		revoked.IDs = append(revoked.IDs, api.FormatID(id))
		revoked.Workers = append(revoked.Workers, admitted[api.FormatID(id)]...)
	}
	if len(revoked.Workers) > 0 {
		c.Warn(
			"",
			"remote workers that are already admitted stay, and keep getting jobs: "+
				api.ListNames(revoked.Workers)+"; to remove one, run orrery member delete NAME. "+
				"Workers that are forgotten or ephemeral need another token to rejoin",
		)
	}
	return revoked, nil
}

// NoteTokenUse records that a token was used today.
func (c *Client) NoteTokenUse(id uint64) error {
	_, err := c.send(tokenRequest(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Used{Used: id}}))
	return err
}
