// Package logintest runs an identity provider for tests. It logs in whoever is next, without a form.
package logintest

import (
	"cmp"
	"encoding/json"
	"maps"
	"testing"

	"github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"
)

// Start starts a provider on loopback, which ends with the test.
func Start(t testing.TB) *mockoidc.MockOIDC {
	t.Helper()
	provider, err := mockoidc.Run()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = provider.Server.Close() })
	return provider
}

// Account is a [mockoidc.User] with any claims. They are added to the standard ones, or replace them.
type Account struct{ Token, Info map[string]any }

// Member returns an account with a verified address and groups. Each address is another person.
func Member(address string, groups ...string) Account {
	return Account{
		Token: map[string]any{"sub": "id-" + address, "email": address, "email_verified": true, "groups": groups},
	}
}

// ID returns the claim sub.
func (a Account) ID() string {
	sub, _ := a.Token["sub"].(string)
	return cmp.Or(sub, "id-1")
}

// IDToken returns an ID token without a signature, for tests in which a proxy has verified it.
func (a Account) IDToken() string {
	all := jwt.MapClaims{"iss": "https://localhost", "sub": a.ID()}
	maps.Copy(all, a.Token)
	// The claims of tests can be encoded.
	token, _ := jwt.NewWithClaims(jwt.SigningMethodNone, all).SignedString(jwt.UnsafeAllowNoneSignatureType)
	return token
}

// Userinfo returns the answer of the userinfo endpoint.
func (a Account) Userinfo([]string) ([]byte, error) {
	all := map[string]any{"sub": a.ID()}
	maps.Copy(all, a.Info)
	return json.Marshal(all)
}

// Claims returns the claims of the ID token.
func (a Account) Claims(_ []string, standard *mockoidc.IDTokenClaims) (jwt.Claims, error) {
	all := jwt.MapClaims{}
	text, err := json.Marshal(standard)
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	maps.Copy(all, a.Token)
	return all, err
}
