package option

import (
	"encoding/base64"
	"errors"
	"html"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// A definition refers to a secret of the cluster by {{secret "NAME"}} anywhere in a value, or
// by secret://NAME as the whole value. Anything else is plain text.
// An executor's options refer to a parameter by {{param "NAME"}} in the same places. One pass fills
// in both, so no value is ever read as a reference.

const secretName = `[A-Za-z0-9_.-]{1,128}`

var (
	isSecretName    = regexp.MustCompile(`^` + secretName + `$`)
	secretWhole     = regexp.MustCompile(`^\s*secret://(` + secretName + `)\s*$`)
	referenceWithin = regexp.MustCompile(`\{\{(secret|param) "(` + secretName + `)"\}\}`)

	// Quotes are escaped inside JSON strings.
	referenceInJSON = regexp.MustCompile(`\{\{(secret|param) \\?"(` + secretName + `)\\?"\}\}`)

	secretMisspelt = regexp.MustCompile(`\{\{-?\s*secret(?:\s+[^\s}|]|["'\x60\\])[^}]*\}{0,2}`)
	paramMisspelt  = regexp.MustCompile(`\{\{-?\s*param\s+[^\s}|][^}]*\}{0,2}`)

	// It does not match another scheme, such as gcpsecret://.
	secretWholeNear = regexp.MustCompile(`(?i)(?:^|[^a-z0-9-])secret://`)
)

// MaxSecret is the maximum length of a secret in bytes: more than any key or certificate with its chain.
const MaxSecret = 64 << 10

// MinMasked is the minimum length in bytes for a secret, or a line of one, to be masked in output. Shorter ones occur in
// ordinary text, which masking would make unreadable.
const MinMasked = 6

// CheckSecretName checks the name of a secret. The error has code Invalid.
func CheckSecretName(name string) error {
	if !isSecretName.MatchString(name) {
		return check.Invalidf("secret %s: expected a name of 1 to 128 ASCII letters, digits, '_', '-' and '.'",
			check.Quote(name))
	}
	return nil
}

// WholeSecret returns NAME if the text is secret://NAME, or else "".
func WholeSecret(text string) (name string) {
	if whole := secretWhole.FindStringSubmatch(text); whole != nil {
		return whole[1]
	}
	return ""
}

// MentionsParam reports whether a text has anything like a reference to a parameter, well-formed or not.
func MentionsParam(text string) bool {
	return strings.Contains(text, "{{") && paramMisspelt.MatchString(text)
}

// Lookup looks up a secret by name, or a parameter by its SealedName. Its errors are returned
// to the caller.
type Lookup func(name string) (string, error)

// errNoParam leaves a reference as it is written: jobs that are older than parameters may have such text.
var errNoParam = errors.New("no such parameter")

// referenceName returns the name by which Lookup finds what a reference of that function names.
func referenceName(function, name string) string {
	if function == "secret" {
		return name
	}
	return SealedName(name)
}

// AdviseScope completes the advice in an error about a missing secret for a job of a scope, which could not use a secret
// that is set without one. It returns any other error unchanged, and all if the scope is "".
func AdviseScope(err error, scope string) error {
	if scope == "" || check.CodeOf(err) != check.NotFound {
		return err
	}
	return check.Errorf(check.NotFound, "%v and `--scope %s`", err, scope)
}

// SecretsIn looks up secrets in a map. A missing one is an Error with code NotFound.
func SecretsIn(values map[string]string) Lookup {
	return func(name string) (string, error) {
		value, ok := values[name]
		if !ok {
			return "", check.Errorf(check.NotFound, "secret %q is not set: set it with `orrery secret set %s`",
				name, name)
		}
		return value, nil
	}
}

// fillSecrets replaces references with values. escape adapts a value to its context, given the
// text before it; nil means no escaping.
func fillSecrets(
	text string, within *regexp.Regexp, values Lookup, escape func(before, value string) string,
) (string, error) {
	if name := WholeSecret(text); name != "" {
		return values(name)
	}
	var filled strings.Builder
	end := 0
	for _, at := range within.FindAllStringSubmatchIndex(text, -1) {
		function, name := text[at[2]:at[3]], text[at[4]:at[5]]
		value, err := values(referenceName(function, name))
		if err == errNoParam {
			continue
		} else if err != nil {
			return "", err
		}
		filled.WriteString(text[end:at[0]])
		if escape != nil {
			value = escape(filled.String(), value)
		}
		filled.WriteString(value)
		end = at[1]
	}
	filled.WriteString(text[end:])
	return filled.String(), nil
}

// CheckReferences rejects malformed references to secrets in a text that is not JSON. The error has code Invalid.
func CheckReferences(text string) error { return checkSecrets(text, referenceWithin) }

// checkSecrets rejects malformed references, which would otherwise be sent as plain text.
func checkSecrets(text string, within *regexp.Regexp) error {
	const expected = `expected {{secret "NAME"}}, or secret://NAME as the whole value; names have letters, digits, '_', '-' and '.'`
	if secretWholeNear.MatchString(text) && !secretWhole.MatchString(text) {
		return check.Invalidf("malformed secret:// reference: %s", expected)
	}
	if near := secretMisspelt.FindString(within.ReplaceAllString(text, "")); near != "" {
		return check.Invalidf("malformed secret reference %s: %s", check.Quote(near), expected)
	}
	return nil
}

// mentionsSecret is a fast check for anything like a reference, well-formed or not.
func mentionsSecret(text string) bool {
	return strings.Contains(text, "secret") || strings.Contains(text, "param") || secretWholeNear.MatchString(text)
}

// refersToSecret reports whether a text has a reference.
func refersToSecret(text string) bool {
	return secretWhole.MatchString(text) || referenceWithin.MatchString(text)
}

// EscapeInURL escapes a value for its position in an address. A value at the beginning is
// itself an address, and slashes in a path are kept.
func EscapeInURL(before, value string) string {
	value = strings.TrimSpace(value)
	_, rest, hasScheme := strings.Cut(before, "://")
	switch {
	case before == "":
		return value
	case hasScheme && !strings.ContainsAny(rest, "/?#"): // user, password, host or port
		return strings.NewReplacer("+", "%20", "%3A", ":").Replace(url.QueryEscape(value))
	case !strings.Contains(before, "?"):
		return strings.ReplaceAll(url.PathEscape(value), "%2F", "/")
	}
	return url.QueryEscape(value)
}

// insideJSON escapes a value for use inside a JSON string.
func insideJSON(_, value string) string {
	quoted, _ := CompactJSON(value) // cannot fail for a string
	return quoted[1 : len(quoted)-1]
}

// insideXML escapes a value for use in the text or an attribute of XML.
func insideXML(before, value string) string {
	if strings.LastIndex(before, "<![CDATA[") > strings.LastIndex(before, "]]>") {
		return strings.ReplaceAll(value, "]]>", "]]]]><![CDATA[>")
	}
	return html.EscapeString(value)
}

// SealedName returns the name under which a parameter's value is sealed. No secret has such a
// name, so neither can be opened as the other.
func SealedName(param string) string { return "param:" + param }

// SecretNames returns the secrets that the options of an executor or trigger refer to, with repetitions.
func SecretNames(executor string, config map[string]string) (names []string) {
	_, _ = fillOptions(executor, config, func(name string) (string, error) { // the only source of errors
		if isSecretName.MatchString(name) { // not a parameter
			names = append(names, name)
		}
		return "", nil
	})
	return names
}

// ParamNames returns the names of the parameters that options refer to, sorted.
func ParamNames(values map[string]string) (names []string) {
	for _, text := range values {
		if !strings.Contains(text, "{{param ") {
			continue
		}
		for _, found := range referenceInJSON.FindAllStringSubmatch(text, -1) {
			if found[1] == "param" {
				names = append(names, found[2])
			}
		}
	}
	slices.Sort(names)
	return names
}

// FillSecrets returns the options of an executor with references replaced by the values of
// secrets, escaped for their context: a header, a variable, an address, JSON, XML, a form. It does
// not modify its arguments. The error names the option but shows no value; it has code NotFound
// if a secret is missing.
func FillSecrets(executor string, config, secrets map[string]string) (map[string]string, error) {
	return Fill(executor, config, secrets, nil)
}

// Fill is FillSecrets that also replaces references to the given parameters. A value that
// would lead out of its folder in an address, or to another route, is an Error with code Invalid.
func Fill(executor string, config, secrets, params map[string]string) (map[string]string, error) {
	return FillAllowing(executor, config, secrets, params, nil)
}

// FillAllowing is Fill that lets the values of some parameters have a / in the path of an address.
func FillAllowing(
	executor string, config, secrets, params map[string]string, slashParams []string,
) (map[string]string, error) {
	values := func(name string) (string, error) {
		param, isParam := strings.CutPrefix(name, SealedName(""))
		if !isParam {
			return SecretsIn(secrets)(name)
		}
		if value, found := params[param]; found {
			return value, nil
		}
		return "", errNoParam
	}
	filled, err := fillOptions(executor, config, values)
	if err != nil {
		return nil, err
	}
	if executor == ExecutorKubernetes {
		if err := checkValuesInPod(config["pod"], params); err != nil {
			return nil, err
		}
	}
	if len(params) > 0 && parentSegments(filled["url"]) > parentSegments(config["url"]) {
		return nil, check.Fieldf("url", "a parameter puts .. into its path")
	}
	for _, name := range check.SortedKeys(params) {
		if change := routeChange(config["url"], name, params[name], values); change != "" && !slices.Contains(slashParams, name) {
			return nil, check.Fieldf("url", "parameter %s %s its path, which would choose another route; if that is meant, give it slash: allow", name, change)
		}
	}
	return filled, nil
}

// routeChange says how the value of a parameter changes the segments of an address's path, or returns "". Other values
// count, since one of them may be the beginning of the address.
func routeChange(address, param, value string, values Lookup) string {
	hasSlash, isVoid := strings.Contains(value, "/"), value == "" || value == "."
	if !hasSlash && !isVoid {
		return ""
	}
	const mark = "\x00"
	address = strings.ReplaceAll(address, `{{param "`+param+`"}}`, mark)
	address, _ = fillSecrets(address, referenceWithin, values, EscapeInURL) // the caller has them all
	address = address[:strings.IndexAny(address+"?", "?#")]
	switch _, path, _ := strings.Cut(strings.Replace(address, "://", "", 1), "/"); {
	case hasSlash && strings.Contains(path, mark):
		return "puts / into"
	case isVoid && slices.Contains(strings.Split(path, "/"), mark):
		return "leaves a segment out of"
	}
	return ""
}

// parentSegments counts the segments .. in the path of an address.
func parentSegments(address string) int {
	path, _, _ := strings.Cut(address, "?")
	return strings.Count(strings.ReplaceAll(path, "/", "//")+"/", "/../")
}

func fillOptions(executor string, config map[string]string, values Lookup) (map[string]string, error) {
	set, _ := OfExecutor(executor)
	if pull, guarded := strings.CutPrefix(config["pull"], formerGuard); guarded {
		config = maps.Clone(config)
		config["pull"] = pull
	}
	filled := maps.Clone(config)
	for _, name := range check.SortedKeys(config) {
		kind := kindNamed(name)
		if set != nil {
			if o := set.option(name); o != nil {
				kind = o.Kind
			}
		} else if kind.takesSecrets() {
			kind = KindText // how another executor parses it is unknown
		}
		text, err := kind.fillSecrets(config[name], isForm(config), values)
		if err != nil {
			return nil, check.Errorf(check.CodeOf(err), "%s: %v", name, err)
		}
		filled[name] = text
	}
	return filled, nil
}

// takesSecrets reports whether a value may contain secrets. Commands may not: all users of the
// machine can see them.
func (k Kind) takesSecrets() bool { return k.mayHoldPassword() && !k.isCommand() }

func (k Kind) isCommand() bool { return k == KindCommand || k == KindArguments }

func (k Kind) fillSecrets(text string, form bool, values Lookup) (string, error) {
	if (!strings.Contains(text, "secret") && !strings.Contains(text, "{{param ")) || !k.takesSecrets() {
		return text, nil
	}
	switch k {
	case KindVariables:
		return fillPairs(text, parseVariables, values)
	case KindHeaders:
		return fillPairs(text, parseHeaders, values)
	case KindURL:
		return fillSecrets(text, referenceWithin, values, EscapeInURL)
	case KindServers:
		return fillSecrets(text, referenceWithin, values, func(before, value string) string {
			return EscapeInURL(before[strings.LastIndexByte(before, ',')+1:], value)
		})
	case KindBase64:
		if whole := secretAlone(text); whole != "" {
			if value, err := values(whole); err != errNoParam {
				return base64.StdEncoding.EncodeToString([]byte(value)), err
			}
		}
		return text, nil
	}
	switch within := k.references(text); {
	case within == referenceInJSON:
		return fillSecrets(text, within, values, insideJSON)
	case form:
		return fillSecrets(text, within, values, func(_, value string) string { return url.QueryEscape(value) })
	case strings.HasPrefix(strings.TrimSpace(text), "<"):
		return fillSecrets(text, within, values, insideXML)
	}
	return fillSecrets(text, referenceWithin, values, nil)
}

// references returns the pattern of references in a value of this kind.
func (k Kind) references(text string) *regexp.Regexp {
	if (k == KindText || k == KindJSON) && StartsJSON(templateAction.ReplaceAllString(text, "")) {
		return referenceInJSON
	}
	return referenceWithin
}

// secretAlone returns the name of the secret if the whole text is a reference, in either form,
// or "".
func secretAlone(text string) string {
	if name := WholeSecret(text); name != "" {
		return name
	}
	if within := referenceWithin.FindStringSubmatch(text); within != nil && within[0] == strings.TrimSpace(text) {
		return referenceName(within[1], within[2])
	}
	return ""
}

// fillPairs replaces references in variables or headers. The result is JSON, which no value can
// break, or the unchanged text if there are none.
func fillPairs(text string, parse func(string) ([]Pair, error), values Lookup) (string, error) {
	all, err := parse(text)
	if err != nil || !slices.ContainsFunc(all, func(p Pair) bool { return refersToSecret(p.Value) }) {
		return text, nil // the executor reports the error
	}
	var filled []map[string]string
	for _, p := range all {
		value, err := fillSecrets(p.Value, referenceWithin, values, nil)
		if err != nil {
			return "", check.Errorf(check.CodeOf(err), "%s: %v", p.Name, err)
		}
		filled = append(filled, map[string]string{p.Name: value})
	}
	return CompactJSON(filled)
}

// isForm reports whether the headers announce a form.
func isForm(config map[string]string) bool {
	headers, _ := parseHeaders(config["headers"])
	return slices.ContainsFunc(headers, func(p Pair) bool {
		return strings.EqualFold(p.Name, "Content-Type") && strings.HasPrefix(strings.ToLower(p.Value), FormType)
	})
}

// checkSecrets checks the references in an option. It returns the text with placeholders in
// their place, for the other checks.
func (o *Option) checkSecrets(text string) (string, error) {
	switch {
	case !mentionsSecret(text):
		return text, nil
	case o.Kind == KindArguments && strings.Contains(text, "{{param "):
		return "", check.Fieldf(o.Name, "write a parameter as $customer, and the date as $ORRERY_DATE")
	case o.Kind == KindArguments && (strings.Contains(text, "secret://") || referenceInJSON.MatchString(text)):
		return "", check.Fieldf(o.Name, `every user of the machine could read a secret in an argument; put it in env, such as {"DB_PASSWORD": "secret://NAME"}`)
	case o.Kind == KindCommand && strings.Contains(text, `{{param "`):
		return "", check.Fieldf(o.Name, `a value could run as code there; use the variable of the parameter, such as "$customer", or "$ORRERY_DATE"`)
	case o.Kind == KindCommand && (secretWhole.MatchString(text) || referenceInJSON.MatchString(text)):
		return "", check.Fieldf(o.Name, `every user of the machine could read a secret in a command; put it in env, such as {"DB_PASSWORD": "secret://NAME"}, and use $DB_PASSWORD`)
	case !o.Kind.takesSecrets() && refersToSecret(text):
		return "", check.Fieldf(o.Name, "cannot contain a %s: expected %s", referenceKind(text), o.Form())
	case !o.Kind.takesSecrets():
		return text, nil
	}
	if near := paramMisspelt.FindString(referenceInJSON.ReplaceAllString(text, "")); near != "" {
		return "", check.Fieldf(o.Name, `malformed reference %s: expected {{param "NAME"}}`, check.Quote(near))
	}
	if err := o.checkReferences(text); err != nil {
		return "", check.Within(o.Name, err)
	}
	switch {
	case o.Kind == KindURL && o.Schemes == nil &&
		(secretWhole.MatchString(text) || (strings.HasPrefix(text, "{{") && referenceWithin.MatchString(text))):
		return "http://secret", nil
	case (o.Kind == KindBase64 || o.Kind == KindURL || o.Kind == KindServers) && secretAlone(text) != "":
		return "", nil
	case o.Kind == KindURL || o.Kind == KindServers || o.Kind == KindJSON:
		return o.Kind.references(text).ReplaceAllString(text, "0"), nil
	}
	return text, nil
}

// referenceKind names what a text refers to.
func referenceKind(text string) string {
	if strings.Contains(text, "{{param ") {
		return "parameter"
	}
	return "secret"
}

// checkReferences checks each value of variables and headers.
func (o *Option) checkReferences(text string) error {
	var all []Pair
	switch o.Kind {
	case KindVariables:
		all, _ = parseVariables(text)
	case KindHeaders:
		all, _ = parseHeaders(text)
	default:
		return checkSecrets(text, o.Kind.references(text))
	}
	for _, p := range all {
		if err := CheckReferences(p.Value); err != nil {
			return check.Within(p.Name, err)
		}
	}
	return nil
}

var secretWord = regexp.MustCompile(`(?:^|[\s"'=])(secret://` + secretName + `)(?:$|[\s"'])`)

// warnSecret warns of a reference in a command, where it has no effect.
func warnSecret(command string) string {
	if !strings.Contains(command, "secret://") {
		return ""
	}
	if found := secretWord.FindStringSubmatch(command); found != nil {
		return "command: " + found[1] + " is plain text here, not a secret; put it in env and use the variable"
	}
	return ""
}

var jsonStart = regexp.MustCompile(`^\s*"|[{\[]\s*["{\[]`)

// StartsJSON reports whether a text looks like a JSON string, or has the beginning of an object or array.
func StartsJSON(text string) bool { return jsonStart.MatchString(text) }

// templateAction matches a template action.
var templateAction = regexp.MustCompile(`\{\{.*?\}\}`)

// FormType is the content type of a form.
const FormType = "application/x-www-form-urlencoded"
