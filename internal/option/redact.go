package option

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Redacted replaces text that may be a secret. Definitions that contain it in place of a secret
// are rejected: see the method CheckShown of a job.
const Redacted = "[redacted]"

const secretWords = `pass|pwd|secret|token|key|auth|credential|cookie|signature|session|dsn`

var (
	secretWordList = strings.Split(secretWords, "|")
	shortName      = regexp.MustCompile(`(?:^|[_.-])pw(?:$|[_.-])`)
	harmless       = regexp.MustCompile(`author(?:s|ed)?(?:$|[^a-z])|keyword|keyboard|monkey|passenger|compass`)
)

// LooksSecret reports whether a name suggests a secret value. It only knows common names: a
// password called x is shown.
func LooksSecret(name string) bool {
	name = strings.ToLower(name)
	return (hasSecretWord(name) && hasSecretWord(harmless.ReplaceAllString(name, " "))) ||
		(strings.Contains(name, "pw") && shortName.MatchString(name))
}

// hasSecretWord is fast: lists call it for every text of every job.
func hasSecretWord(lower string) bool {
	return slices.ContainsFunc(secretWordList, func(word string) bool { return strings.Contains(lower, word) })
}

// Redact returns the options of any executor or processor without anything that looks like a secret.
// References to secrets stay, and variables and headers stay parseable. options is not modified.
func Redact(options map[string]string) map[string]string {
	return MapValues(options, RedactValue)
}

// ProbeMarker replaces the Redacted marker while a definition is checked. No definition contains it.
const ProbeMarker = "0redacted0redacted0"

// contents are options with the content of a request or the input of a command.
var contents = []string{"payload", "body", "message", "data", "attributes", "message.body", "message.base64Body"}

var (
	isAddress = regexp.MustCompile(`^\s*[\w+.-]+://\S+$`)
	isList    = regexp.MustCompile(`^(\s*[\w+.-]+://[^,]+,)+\s*[\w+.-]+://[^,]+$`) // of addresses
)

// RedactValue returns the value of an option without anything that looks like a secret.
func RedactValue(name, value string) string {
	switch kind := kindNamed(name); {
	case isPodTemplate(name, value):
		return redactPod(value)
	case kind == KindVariables:
		return redactPairs(value, parseVariables, variablesText, redactVariable)
	case kind == KindHeaders:
		return redactPairs(value, parseHeaders, headersText, RedactNamed)
	case slices.Contains(contents, name), name == UUID, name == "login",
		LooksSecret(name) && kind != KindPath && kind != KindSwitch:
		return Hide(value)
	case kind == KindURL && isList.MatchString(value):
		return mapParts(value, RedactURL)
	case kind == KindURL, strings.Contains(value, "://") && isAddress.MatchString(value):
		return RedactURL(value)
	}
	return redactCommand(value)
}

// mapParts changes each part of a comma-separated list.
func mapParts(list string, change func(string) string) string {
	parts := strings.Split(list, ",")
	for i, part := range parts {
		parts[i] = change(part)
	}
	return strings.Join(parts, ",")
}

// redactPairs hides the values of variables or headers, and all of a text that cannot be
// parsed.
func redactPairs(
	text string,
	parse func(string) ([]Pair, error),
	write func(any) (string, error),
	redact func(name, value string) string,
) string {
	all, err := parse(text)
	if err != nil {
		return Hide(text)
	}
	var shown []any
	changed := false
	for _, p := range all {
		value := redact(p.Name, p.Value)
		changed = changed || value != p.Value
		shown = append(shown, map[string]any{p.Name: value})
	}
	if !changed {
		return text
	}
	if text, err = write(shown); err != nil {
		return Redacted
	}
	return text
}

// plainValue matches values too short or common to be secret.
var plainValue = regexp.MustCompile(`^(?:-?\d{0,4}|true|false|yes|no|on|off)$`)

// redactVariable hides all but the plainest values, as variables may have any name.
func redactVariable(name, value string) string {
	if plainValue.MatchString(value) && !LooksSecret(name) {
		return value
	}
	return Hide(value)
}

// RedactNamed returns the value of a header, metadata entry or label as shown to clients that
// may not see secrets. Most values are not secret.
func RedactNamed(name, value string) string {
	if LooksSecret(name) {
		return Hide(value)
	}
	return redactWithin(value)
}

const (
	reference = `\{\{-?\s*(?:(?:secret|param) \\?"` + secretName + `\\?"|\.\w+)\s*-?\}\}`
	oneValue  = `("[^"]*"|'[^']*'|(?:` + reference + `|[^\s"'&;|])+)`
)

// shownWithin matches the parts of a hidden text that are shown: references, template fields,
// and the word in a header that names the authentication scheme.
var shownWithin = regexp.MustCompile(`^\s*(?i:bearer|basic|token)\s+|` + reference)

// Hide replaces a text with Redacted, except for its references and template fields.
func Hide(text string) string {
	if text == "" || secretWhole.MatchString(text) {
		return text
	}
	if marked := strings.ReplaceAll(text, ProbeMarker, Redacted); marked != text && Hide(marked) != marked {
		return text // the user's own text contains the mark
	}
	var shown strings.Builder
	part := func(text string) {
		if strings.TrimSpace(text) != "" {
			text = Redacted
		}
		shown.WriteString(text)
	}
	end, refers := 0, false
	for _, at := range shownWithin.FindAllStringIndex(text, -1) {
		part(text[end:at[0]])
		shown.WriteString(text[at[0]:at[1]])
		end, refers = at[1], refers || text[at[1]-1] == '}'
	}
	if !refers {
		return Redacted
	}
	part(text[end:])
	return shown.String()
}

var (
	urlUser    = regexp.MustCompile(`//((?:` + reference + `|[^/@?#\s"'])*)@`)
	urlQuery   = regexp.MustCompile(`[?&](?:[^=&#]*=)?((?:` + reference + `|[^&#])+)`)
	urlSegment = regexp.MustCompile(`/([\w:.~%+=-]{16,})`)
	plainWords = regexp.MustCompile(`^[a-z._-]+$`)
)

// RedactURL hides the user, password, query values and token-like path segments of an address.
// Many webhook addresses contain such tokens.
func RedactURL(address string) string {
	if secretWhole.MatchString(address) {
		return address
	}
	if call, err := ParseCall(address); err == nil && strings.Contains(call.Service, ".") {
		return address // a gRPC call, whose method is not secret
	}
	path, query := address, ""
	if at := strings.IndexByte(address, '?'); at >= 0 {
		path, query = address[:at], address[at:]
	}
	path = hideGroup(urlUser, path, always)
	host := strings.Index(path, "://") + len("://") // any position will do for an address without a scheme, or a path
	if slash := strings.IndexByte(path[min(host, len(path)):], '/'); slash >= 0 {
		host += slash
		path = path[:host] +
			hideGroup(urlSegment, path[host:], func(_, segment string) bool { return !plainWords.MatchString(segment) })
	}
	return path + hideGroup(urlQuery, query, always)
}

func always(string, string) bool { return true }

var (
	assigned = regexp.MustCompile(
		`(?i)(?:^|[^\w.-])(?:-[\w-]*(?:` + secretWords +
			`)[\w-]*\s+|[\w.-]*(?:` + secretWords + `)[\w.-]*=)` + oneValue,
	)
	quotedPair = regexp.MustCompile(
		`(?is)["'][\w.-]*(?:` + secretWords + `|pw|pin)[\w.-]*\\*["']\s*:\s*(` + reference +
			`|\[[^\]]*\]|\{[^}]*\}|\\+"(?:[^"\\]|\\+[^"\\])*\\+"|"(?:\\.|[^"\\])*"|'[^']*'|[^\s,}\]"']+)`,
	)
	headerPair = regexp.MustCompile(`(?i)[\w-]*(?:` + secretWords + `)[\w-]*:\s+((?:` + reference + `|[^"'\n])+)`)
)

var (
	privateKey = regexp.MustCompile(`(?s)-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----(.+?)(?:-----END|$)`)
	isHook     = regexp.MustCompile(`(?i)hook|/services/T|/bot\d+:`)
)

// redactWithin hides secrets in any text: users and passwords in addresses, the hooks of chat
// services, private keys, and values that follow a secret's name, as in PGPASSWORD=x, --token x,
// Authorization: x or "password": "x".
func redactWithin(text string) string {
	if strings.Contains(text, "://") {
		text = within.ReplaceAllStringFunc(text, func(address string) string {
			if isHook.MatchString(address) {
				return RedactURL(address)
			}
			return address
		})
	}
	if strings.Contains(text, "PRIVATE KEY") {
		text = hideGroup(privateKey, text, always)
	}
	if strings.Contains(text, "@") {
		text = hideGroup(urlUser, text, always)
	}
	if !hasSecretWord(strings.ToLower(text)) {
		return text
	}
	text = hideGroup(assigned, text, func(name, value string) bool {
		value = strings.Trim(value, `"'`)
		// A variable, a path, the next option.
		return LooksSecret(name) && value != "" && !strings.ContainsRune("$/-", rune(value[0]))
	})
	text = hideGroup(quotedPair, text, func(name, value string) bool {
		return LooksSecret(name) && !plainValue.MatchString(value)
	})
	return hideGroup(headerPair, text, func(name, _ string) bool { return LooksSecret(name) })
}

// hideGroup hides the group of each match if wanted returns true for the text before it and the
// group.
func hideGroup(r *regexp.Regexp, text string, wanted func(before, group string) bool) string {
	var shown strings.Builder
	end := 0
	for _, at := range r.FindAllStringSubmatchIndex(text, -1) {
		if from, to := at[2], at[3]; from < to && wanted(text[at[0]:from], text[from:to]) {
			shown.WriteString(text[end:from])
			shown.WriteString(Hide(text[from:to]))
			end = to
		}
	}
	return shown.String() + text[end:]
}

// MapValues returns a map with changed values, or the same map if none differs.
func MapValues(values map[string]string, change func(name, value string) string) map[string]string {
	var changed map[string]string
	for name, value := range values {
		other := change(name, value)
		if other != value && changed == nil {
			changed = maps.Clone(values)
		}
		if other != value {
			changed[name] = other
		}
	}
	if changed == nil {
		return values
	}
	return changed
}
