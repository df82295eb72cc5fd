package api

import "time"

// Provider describes how people log in.
type Provider struct {
	Name    string `json:"name,omitempty" doc:"name of the identity provider; absent if none is configured"`
	URL     string `json:"url,omitempty" doc:"URL of the web interface in which a login must begin"`
	Refused string `json:"refused,omitempty" doc:"why this browser's last login has failed; it is reported once"`
}

// LoginStart is the request body that begins a login at the identity provider.
type LoginStart struct {
	Return    string `json:"return,omitempty" doc:"page of the web interface to open afterwards, such as #/jobs"`
	Challenge string `json:"challenge,omitempty" doc:"log in a command instead of the browser: the SHA-256 of its half of the token, in hexadecimal"`
	Port      int    `json:"port,omitempty" doc:"port on which that command waits for the other half, on 127.0.0.1; 0: the page shows it"`
}

// LoginStarted says where a login continues.
type LoginStarted struct {
	URL string `json:"url" doc:"URL of the provider's login page"`
}

// Anonymous is the name of all callers if no tokens are configured.
const Anonymous = "anonymous"

// Session describes the caller. After login, a browser is authenticated by a cookie.
type Session struct {
	Name      string    `json:"name" doc:"the person, or the name of the token; anonymous if none is required"`
	Person    string    `json:"person,omitempty" doc:"the provider's iss and sub, joined by #; unlike a name, it never changes"`
	LogoutURL string    `json:"logout_url,omitempty" doc:"where a person behind a proxy logs out, if the proxy has said so"`
	Way       string    `json:"way" enum:"login,token,pipeline,proxy,configuration,anonymous" doc:"how the caller was authenticated"`
	Scope     string    `json:"scope" enum:"none,ping,read,run,write,admin" doc:"the highest of the roles"`
	Roles     []Grant   `json:"roles" nullable:"false" doc:"the highest role in each scope; one in * applies to all"`
	Scopes    []string  `json:"scopes" nullable:"false" doc:"the defined scopes that the caller may read"`
	Tokens    bool      `json:"tokens" doc:"false if this member requires no token: every caller is admin"`
	Cookie    bool      `json:"cookie" doc:"authenticated by a cookie instead of a token"`
	ExpiresAt time.Time `json:"expires_at,omitzero" doc:"when the cookie, login or token expires; a request in the second half of its lifetime renews the cookie of a token"`
	Member    string    `json:"member" doc:"member that answered"`
	Clear     bool      `json:"clear,omitempty" doc:"the connection to this member does not use TLS: the token can be intercepted"`
}

// Login is the request body that starts a session.
type Login struct {
	Token string `json:"token" doc:"the API token itself, not its hash"`
}
