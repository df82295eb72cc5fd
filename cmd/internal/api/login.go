package api

// Provider describes how people log in.
type Provider struct {
	Name    string `json:"name,omitempty" doc:"of the identity provider; absent if none is configured"`
	URL     string `json:"url,omitempty" doc:"of the web interface in which a login must begin"`
	Refused string `json:"refused,omitempty" doc:"why this browser's last login has failed; it is reported once"`
}

// LoginStart is the request body that begins a login at the identity provider.
type LoginStart struct {
	Return    string `json:"return,omitempty" doc:"page of the web interface to open afterwards, such as #/jobs"`
	Challenge string `json:"challenge,omitempty" doc:"log in a command instead of the browser: the SHA-256 of its half of the token, in hexadecimal"`
	Port      int    `json:"port,omitempty" doc:"where that command waits for the other half, on 127.0.0.1; 0: the page shows it"`
}

// LoginStarted says where a login continues.
type LoginStarted struct {
	URL string `json:"url" doc:"of the provider's login page"`
}
