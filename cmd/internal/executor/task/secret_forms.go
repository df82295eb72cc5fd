package task

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// Masks are the texts to remove from an attempt's output: its secrets, in the forms in which
// programs print them.
type Masks [][]byte

// MasksOf returns the masks for the values of secrets.
func MasksOf(secrets map[string]string) (all Masks) {
	known := map[string]bool{}
	add := func(texts ...string) {
		for _, text := range texts {
			if len(text) >= option.MinMasked && !known[text] {
				known[text] = true
				all = append(all, []byte(text))
			}
		}
	}
	for _, value := range secrets {
		for _, part := range partsOf(value) {
			if len(part) >= option.MinMasked {
				add(base64.StdEncoding.EncodeToString([]byte(part)))
			}
			for line := range strings.Lines(part) { // a key has several lines, and logs may separate them
				line = strings.TrimSpace(line)
				if len(line) >= option.MinMasked {
					add(formsOf(line)...)
				}
			}
		}
	}
	return all
}

// partsOf returns a secret, and the credentials that executors split off it: those in the addresses of servers, and the
// password of a login.
func partsOf(secret string) []string {
	parts := []string{secret}
	if strings.Contains(strings.TrimSpace(secret), "\n") {
		return parts
	}
	if _, password, isLogin := strings.Cut(secret, ":"); isLogin && !strings.Contains(secret, "://") {
		return append(parts, password)
	}
	for address := range strings.SplitSeq(secret, ",") {
		u, err := url.Parse(strings.TrimSpace(address))
		if err != nil || u.User == nil {
			continue
		}
		if password, has := u.User.Password(); has {
			parts = append(parts, password, u.User.Username()+":"+password)
		} else {
			parts = append(parts, u.User.Username()) // a token
		}
	}
	return parts
}

var (
	percentEscape = regexp.MustCompile(`%[0-9A-F]{2}`)

	// Libraries disagree about the characters that a URL may keep.
	spaceAsPercent = strings.NewReplacer("+", "%20")
	likePython     = strings.NewReplacer("+", "%20", "%2F", "/")
	likeJavaScript = strings.NewReplacer("+", "%20", "%21", "!", "%27", "'", "%28", "(", "%29", ")", "%2A", "*")

	// Shells quote a value for set -x, printf %q and export -p.
	inSingleQuotes = strings.NewReplacer("'", `'\''`)
	inDoubleQuotes = strings.NewReplacer(`"`, `\"`, `$`, `\$`, "`", "\\`", `\`, `\\`)
	shellSpecial   = regexp.MustCompile("[ !\"$&'()*,;<>?\\[\\\\\\]^`{|}]")
)

// formsOf returns a line of a secret as it is, and as JSON, XML, shells and URLs escape it.
func formsOf(line string) []string {
	forms := []string{
		line, inJSON(line, false), inJSON(line, true), strings.ReplaceAll(inJSON(line, false), "/", `\/`), html.EscapeString(line),
		inSingleQuotes.Replace(line), strings.ReplaceAll(line, "'", `'"'"'`), inDoubleQuotes.Replace(line),
		shellSpecial.ReplaceAllString(line, `\$0`),
	}
	query := url.QueryEscape(line)
	for _, inURL := range []string{
		query, spaceAsPercent.Replace(query), likePython.Replace(query), likeJavaScript.Replace(query),
		url.PathEscape(line), url.User(line).String(), option.EscapeInURL("http://", line), option.EscapeInURL("http://host/", line),
	} {
		forms = append(forms, inURL, percentEscape.ReplaceAllStringFunc(inURL, strings.ToLower))
	}
	return forms
}

// inJSON returns a text as it appears inside a JSON string.
func inJSON(text string, escapeHTML bool) string {
	var quoted bytes.Buffer
	e := json.NewEncoder(&quoted)
	e.SetEscapeHTML(escapeHTML)
	_ = e.Encode(text) // strings never fail
	return strings.TrimSuffix(quoted.String(), "\"\n")[1:]
}
