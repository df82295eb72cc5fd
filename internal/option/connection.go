package option

import "strings"

// connectionOptions are the options of the http executor, other than url, that decide which connections a call can use.
var connectionOptions = []string{
	"method", "tlsNoVerifyPeer", "tlsCertificateFile", "tlsCertificateKeyFile", "tlsRootCAsFile",
}

// OfConnection returns the options that are needed to connect for a call before it starts, and a key that is the same
// for equal options. Of the URL, they have only the scheme and the host. The options are nil if the executor cannot
// connect in advance, or if they depend on secrets or parameters.
func OfConnection(executor string, config map[string]string) (options map[string]string, key string) {
	if executor != ExecutorHTTP {
		return nil, ""
	}
	set, _ := OfExecutor(executor)
	config = set.current(config)
	scheme, rest, ok := strings.Cut(strings.TrimSpace(config["url"]), "://")
	authority := rest[:strings.IndexAny(rest+"/", "/?#")]
	key = scheme + "://" + authority[strings.LastIndexByte(authority, '@')+1:]
	options = map[string]string{"url": key}
	for _, name := range connectionOptions {
		key += "\x00" + config[name]
		if config[name] != "" {
			options[name] = config[name]
		}
	}
	if !ok || strings.Contains(key, "{{") {
		return nil, ""
	}
	return options, key
}
