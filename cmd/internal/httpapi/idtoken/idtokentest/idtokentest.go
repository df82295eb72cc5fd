// Package idtokentest has a CI system for tests: an issuer of ID tokens on loopback, with the claims that GitHub
// Actions and GitLab document.
package idtokentest

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Claims are those of an ID token.
type Claims = jwt.MapClaims

// Issuer signs ID tokens, and publishes its key.
type Issuer struct {
	*httptest.Server
	Requests atomic.Int64 // for its configuration and its key

	key *rsa.PrivateKey
	mux *http.ServeMux
}

// Start starts an issuer, which ends with the test.
func Start(t testing.TB) *Issuer {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	i := &Issuer{key: key, mux: http.NewServeMux()}
	i.Server = httptest.NewServer(i.mux)
	t.Cleanup(i.Close)
	publish := func(path string, document Claims) {
		i.mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			i.Requests.Add(1)
			_ = json.NewEncoder(w).Encode(document) // the client reports a failure
		})
	}
	publish("/.well-known/openid-configuration", Claims{
		"issuer":                                i.URL,
		"jwks_uri":                              i.URL + "/keys",
		"id_token_signing_alg_values_supported": []string{"RS256"},
	})
	publish("/keys", Claims{
		"keys": []Claims{
			{"kty": "RSA", "kid": "1", "e": "AQAB", "n": base64.RawURLEncoding.EncodeToString(key.N.Bytes())},
		},
	})
	return i
}

// Sign returns a token that is valid for five minutes. Later claims replace earlier ones.
func (i *Issuer) Sign(audience string, claims ...Claims) string {
	now := time.Now().Unix()
	all := Claims{"iss": i.URL, "aud": audience, "iat": now, "nbf": now, "exp": now + 300}
	for _, more := range claims {
		maps.Copy(all, more)
	}
	token := jwt.NewWithClaims(jwt.SigningMethodRS256, all)
	token.Header["kid"] = "1"
	signed, err := token.SignedString(i.key)
	if err != nil {
		panic("idtokentest: " + err.Error())
	}
	return signed
}

// Runner returns the variables with which one job at GitHub Actions requests tokens. An issuer has at most one runner.
func (i *Issuer) Runner(claims Claims) map[string]string {
	i.mux.HandleFunc("/runner", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer runner" || r.FormValue("api-version") == "" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		// The client reports a failure.
		_ = json.NewEncoder(w).Encode(Claims{"value": i.Sign(r.FormValue("audience"), claims)})
	})
	return map[string]string{
		"ACTIONS_ID_TOKEN_REQUEST_URL":   i.URL + "/runner?api-version=2.0",
		"ACTIONS_ID_TOKEN_REQUEST_TOKEN": "runner",
	}
}

// Commit is the claim sha of all runs.
const Commit = "0123456789abcdef0123456789abcdef01234567"

// GitHub returns the claims of a push to a branch.
func GitHub(repository, branch string) Claims {
	ref := "refs/heads/" + branch
	return Claims{
		"sub":           "repo:" + repository + ":ref:" + ref,
		"repository":    repository,
		"repository_id": "74",
		"ref":           ref,
		"ref_type":      "branch",
		"event_name":    "push",
		"actor":         "anna",
		"run_id":        "4711",
		"sha":           Commit,
	}
}

// GitLab is like GitHub. Only the branch main is protected.
func GitLab(project, branch string) Claims {
	protected := map[bool]string{true: "true", false: "false"}[branch == "main"]
	return Claims{
		"sub":           "project_path:" + project + ":ref_type:branch:ref:" + branch,
		"project_path":  project,
		"project_id":    "20",
		"ref":           branch,
		"ref_path":      "refs/heads/" + branch,
		"ref_type":      "branch",
		"ref_protected": protected,
		"runner_id":     1,
		"user_login":    "ben",
		"pipeline_id":   "815",
		"sha":           Commit,
	}
}
