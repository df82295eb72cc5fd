package login

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/oauth2"
)

// authStyles returns the two ways to authenticate at the token endpoint, the likelier first. A provider lists the
// methods that it knows, which is not always the one that the application is registered with.
func authStyles(secret string, listed []string) []oauth2.AuthStyle {
	if secret == "" ||
		(slices.Contains(listed, "client_secret_post") && !slices.Contains(listed, "client_secret_basic")) {
		return []oauth2.AuthStyle{oauth2.AuthStyleInParams, oauth2.AuthStyleInHeader}
	}
	return []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams}
}

// exchange redeems a code. Left to itself, package oauth2 tries both styles and reports only the second refusal, which
// is often just that the first try has used up the code.
func (d *discovery) exchange(ctx context.Context, code, verifier string) (*oauth2.Token, error) {
	var reasons []string
	var cure string
	for _, style := range d.styles {
		config := *d.oauth
		config.Endpoint.AuthStyle = style
		tokens, err := config.Exchange(ctx, code, oauth2.VerifierOption(verifier))
		refusal, refused := errors.AsType[*oauth2.RetrieveError](err)
		switch {
		case err == nil:
			return tokens, nil
		case refused && refusal.ErrorCode != "":
			reasons = append(reasons, describe(refusal.ErrorCode, refusal.ErrorDescription))
		default:
			reasons = append(reasons, err.Error())
		}
		if !refused || refusal.ErrorCode == "invalid_grant" { // the application is not what it objects to
			break
		}
		if strings.HasSuffix(refusal.ErrorCode, "_client") {
			cure = ": check oidc-client-id and oidc-client-secret"
		}
	}
	return nil, fmt.Errorf("%s%s", strings.Join(slices.Compact(reasons), "; on a second try: "), cure)
}
