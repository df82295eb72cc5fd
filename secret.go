package orrery

import (
	"encoding/base64"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"text/template/parse"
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
	referenceInJSON = regexp.MustCompile(`\{\{(secret|param) \\?"(` + secretName + `)\\?"\}\}`) // quotes are escaped inside JSON strings
	secretMisspelt  = regexp.MustCompile(`\{\{-?\s*secret(?:\s+[^\s}|]|["'\x60\\])[^}]*\}{0,2}`)
	paramMisspelt   = regexp.MustCompile(`\{\{-?\s*param\s+[^\s}|][^}]*\}{0,2}`)
	secretWholeNear = regexp.MustCompile(`(?i)(?:^|[^a-z0-9-])secret://`) // but not another scheme, such as gcpsecret://
)

// CheckSecretName checks the name of a secret. The error has code Invalid.
func CheckSecretName(name string) error {
	if !isSecretName.MatchString(name) {
		return Invalidf("secret %s: expected a name of 1 to 128 ASCII letters, digits, '_', '-' and '.'", quoted(name))
	}
	return nil
}

// secretValues looks up a secret by name, or a parameter by its SealedName. Its errors are returned
// to the caller.
type secretValues func(name string) (string, error)

// errNoParam leaves a reference as it is written: jobs that are older than parameters may have such text.
var errNoParam = errors.New("no such parameter")

// referenceName returns the name by which secretValues finds what a reference of that function names.
func referenceName(function, name string) string {
	if function == secretFunction {
		return name
	}
	return SealedName(name)
}

// secretsIn looks up secrets in a map. A missing one is an Error with code NotFound.
func secretsIn(values map[string]string) secretValues {
	return func(name string) (string, error) {
		value, ok := values[name]
		if !ok {
			return "", Errorf(NotFound, "secret %q is not set: set it with `orrery secret set %s`", name, name)
		}
		return value, nil
	}
}

// noSecrets returns "" for every secret.
func noSecrets(string) (string, error) { return "", nil }

// fillSecrets replaces references with values. escape adapts a value to its context, given the
// text before it; nil means no escaping.
func fillSecrets(text string, within *regexp.Regexp, values secretValues, escape func(before, value string) string) (string, error) {
	if whole := secretWhole.FindStringSubmatch(text); whole != nil {
		return values(whole[1])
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

// checkSecrets rejects malformed references, which would otherwise be sent as plain text.
func checkSecrets(text string, within *regexp.Regexp) error {
	const expected = `expected {{secret "NAME"}}, or secret://NAME as the whole value; names have letters, digits, '_', '-' and '.'`
	if secretWholeNear.MatchString(text) && !secretWhole.MatchString(text) {
		return Invalidf("malformed secret:// reference: %s", expected)
	}
	if near := secretMisspelt.FindString(within.ReplaceAllString(text, "")); near != "" {
		return Invalidf("malformed secret reference %s: %s", quoted(near), expected)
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

// secretInURL escapes a value for its position in an address. A value at the beginning is
// itself an address, and slashes in a path are kept.
func secretInURL(before, value string) string {
	value = strings.TrimSpace(value)
	_, rest, hasScheme := strings.Cut(before, "://")
	switch {
	case before == "":
		return value
	case hasScheme && !strings.ContainsAny(rest, "/?#"): // user, password, host or port
		return strings.NewReplacer("+", "%20", "%3A", ":").Replace(escapeQuery(value))
	case !strings.Contains(before, "?"):
		return strings.ReplaceAll(escapePath(value), "%2F", "/")
	}
	return escapeQuery(value)
}

// insideJSON escapes a value for use inside a JSON string.
func insideJSON(_, value string) string {
	quoted := string(toJSON(value))
	return quoted[1 : len(quoted)-1]
}

// SecretNames returns the cluster secrets that a job's executor options, triggers and webhooks refer to,
// sorted and unique.
func (j Job) SecretNames() []string {
	if !j.mayNameSecrets() {
		return nil
	}
	names := map[string]bool{}
	note := func(name string) (string, error) {
		names[name] = true
		return "", nil
	}
	for _, t := range j.Triggers {
		_, _ = fillOptions(t.Kind, t.Options, note)
	}
	_, _ = fillOptions(j.Executor, j.ExecutorConfig, note) // only note could return an error
	for _, h := range []Webhook{j.Notify.Before, j.Notify.After} {
		for _, name := range h.SecretNames() {
			names[name] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool { return !isSecretName.MatchString(name) })
}

// mayNameSecrets is a fast check that rules out most jobs.
func (j Job) mayNameSecrets() bool {
	for _, text := range j.ExecutorConfig {
		if strings.Contains(text, "secret") {
			return true
		}
	}
	return j.Notify.Before.URL != "" || j.Notify.After.URL != "" || len(j.Triggers) > 0
}

// FillSecrets returns the options of an executor with references replaced by the values of
// secrets, escaped for their context: a header, a variable, an address, JSON, a form. It does
// not modify its arguments. The error names the option but shows no value; it has code NotFound
// if a secret is missing.
func FillSecrets(executor string, config, secrets map[string]string) (map[string]string, error) {
	return FillOptions(executor, config, secrets, nil)
}

// FillOptions is FillSecrets that also replaces references to the given parameters. A value that
// would lead out of its folder in an address is an Error with code Invalid.
func FillOptions(executor string, config, secrets, params map[string]string) (map[string]string, error) {
	filled, err := fillOptions(executor, config, func(name string) (string, error) {
		param, isParam := strings.CutPrefix(name, SealedName(""))
		if !isParam {
			return secretsIn(secrets)(name)
		}
		if value, found := params[param]; found {
			return value, nil
		}
		return "", errNoParam
	})
	if err == nil && len(params) > 0 && climbs(filled["url"]) > climbs(config["url"]) {
		return nil, Invalidf("url: a parameter puts .. into its path")
	}
	return filled, err
}

// climbs counts the segments .. in the path of an address.
func climbs(address string) int {
	path, _, _ := strings.Cut(address, "?")
	return strings.Count(strings.ReplaceAll(path, "/", "//")+"/", "/../")
}

func fillOptions(executor string, config map[string]string, values secretValues) (map[string]string, error) {
	set, _ := ExecutorOptions(executor)
	filled := maps.Clone(config)
	for _, name := range slices.Sorted(maps.Keys(config)) {
		kind := kindNamed(name)
		if set != nil {
			if o := set.option(name); o != nil {
				kind = o.Kind
			}
		} else if kind.takesSecrets() {
			kind = OptionText // how another executor parses it is unknown
		}
		text, err := kind.fillSecrets(config[name], isForm(config), values)
		if err != nil {
			return nil, Errorf(CodeOf(err), "%s: %v", name, err)
		}
		filled[name] = text
	}
	return filled, nil
}

// takesSecrets reports whether a value may contain secrets. Commands may not: all users of the
// machine can see them.
func (k OptionKind) takesSecrets() bool { return k.secretive() && k != OptionCommand }

func (k OptionKind) fillSecrets(text string, form bool, values secretValues) (string, error) {
	if !strings.Contains(text, "secret") && !strings.Contains(text, "{{param ") || !k.takesSecrets() {
		return text, nil
	}
	switch k {
	case OptionVariables:
		return fillPairs(text, parseVariables, values)
	case OptionHeaders:
		return fillPairs(text, parseHeaders, values)
	case OptionURL:
		return fillSecrets(text, referenceWithin, values, secretInURL)
	case OptionServers:
		return fillSecrets(text, referenceWithin, values, func(before, value string) string {
			return secretInURL(before[strings.LastIndexByte(before, ',')+1:], value)
		})
	case OptionBase64:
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
		return fillSecrets(text, within, values, func(_, value string) string { return escapeQuery(value) })
	}
	return fillSecrets(text, referenceWithin, values, nil)
}

// references returns the pattern of references in a value of this kind.
func (k OptionKind) references(text string) *regexp.Regexp {
	if (k == OptionText || k == OptionJSON) && startsJSON.MatchString(templateAction.ReplaceAllString(text, "")) {
		return referenceInJSON
	}
	return referenceWithin
}

// secretAlone returns the name of the secret if the whole text is a reference, in either form,
// or "".
func secretAlone(text string) string {
	if whole := secretWhole.FindStringSubmatch(text); whole != nil {
		return whole[1]
	}
	if within := referenceWithin.FindStringSubmatch(text); within != nil && within[0] == strings.TrimSpace(text) {
		return referenceName(within[1], within[2])
	}
	return ""
}

// fillPairs replaces references in variables or headers. The result is JSON, which no value can
// break, or the unchanged text if there are none.
func fillPairs(text string, parse func(string) ([]Pair, error), values secretValues) (string, error) {
	all, err := parse(text)
	if err != nil || !slices.ContainsFunc(all, func(p Pair) bool { return refersToSecret(p.Value) }) {
		return text, nil // the executor reports the error
	}
	var filled []map[string]string
	for _, p := range all {
		value, err := fillSecrets(p.Value, referenceWithin, values, nil)
		if err != nil {
			return "", Errorf(CodeOf(err), "%s: %v", p.Name, err)
		}
		filled = append(filled, map[string]string{p.Name: value})
	}
	return compactJSON(filled)
}

// isForm reports whether the headers announce a form.
func isForm(config map[string]string) bool {
	headers, _ := parseHeaders(config["headers"])
	return slices.ContainsFunc(headers, func(p Pair) bool {
		return strings.EqualFold(p.Name, "Content-Type") && strings.HasPrefix(strings.ToLower(p.Value), formType)
	})
}

// checkSecrets checks the references in an option. It returns the text with placeholders in
// their place, for the other checks.
func (o *Option) checkSecrets(text string) (string, error) {
	switch {
	case !mentionsSecret(text):
		return text, nil
	case o.Kind == OptionCommand && strings.Contains(text, `{{param "`):
		return "", Invalidf(`%s: a value could run as code there; use the variable of the parameter, such as "$customer", or "$ORRERY_DATE"`, o.Name)
	case o.Kind == OptionCommand && (secretWhole.MatchString(text) || referenceInJSON.MatchString(text)):
		return "", Invalidf(`%s: every user of the machine could read a secret in a command; put it in env, such as {"DB_PASSWORD": "secret://NAME"}, and use $DB_PASSWORD`, o.Name)
	case !o.Kind.takesSecrets() && refersToSecret(text):
		return "", Invalidf("%s: cannot contain a %s: expected %s", o.Name, referenceKind(text), o.Form())
	case !o.Kind.takesSecrets():
		return text, nil
	}
	if near := paramMisspelt.FindString(referenceInJSON.ReplaceAllString(text, "")); near != "" {
		return "", Invalidf(`%s: malformed reference %s: expected {{param "NAME"}}`, o.Name, quoted(near))
	}
	if err := o.checkReferences(text); err != nil {
		return "", Invalidf("%s: %v", o.Name, err)
	}
	switch {
	case o.Kind == OptionURL && o.Schemes == nil && (secretWhole.MatchString(text) || strings.HasPrefix(text, "{{") && referenceWithin.MatchString(text)):
		return "http://secret", nil
	case (o.Kind == OptionBase64 || o.Kind == OptionURL || o.Kind == OptionServers) && secretAlone(text) != "":
		return "", nil
	case o.Kind == OptionURL || o.Kind == OptionServers || o.Kind == OptionJSON:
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
	case OptionVariables:
		all, _ = parseVariables(text)
	case OptionHeaders:
		all, _ = parseHeaders(text)
	default:
		return checkSecrets(text, o.Kind.references(text))
	}
	for _, p := range all {
		if err := checkSecrets(p.Value, referenceWithin); err != nil {
			return Invalidf("%s: %v", p.Name, err)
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

// secretFunction is the template function for secrets. Its result has its own type, because
// addresses escape it differently from other values.
const secretFunction = "secret"

type secretText string

// SecretNames returns the cluster secrets that a webhook refers to, sorted and unique.
func (h Webhook) SecretNames() []string {
	names := map[string]bool{}
	for _, t := range h.appendTexts(nil, "") {
		if whole := secretWhole.FindStringSubmatch(t.text); whole != nil {
			names[whole[1]] = true
		} else if strings.Contains(t.text, secretFunction) && strings.Contains(t.text, "{{") {
			if f, err := parseTemplate("webhook", t.text, escapeText); err == nil {
				for _, name := range f.walked.secrets {
					names[name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// IsSecret reports whether the address refers to a secret; even its host may then be unknown.
func (h Webhook) IsSecret() bool { return len(Webhook{URL: h.URL}.SecretNames()) > 0 }

// resolveSecrets resolves a template's secrets before it is executed.
func (f *hookTemplate) resolveSecrets(values secretValues) error {
	f.secrets = map[string]secretText{}
	for _, name := range f.walked.secrets {
		value, err := values(name)
		if err != nil {
			return err
		}
		f.secrets[name] = secretText(value)
	}
	return nil
}

// secret records a call of the function. The name must be a constant, known when a job is
// written.
func (w *templateWalk) secret(command *parse.CommandNode) {
	if name, is := command.Args[0].(*parse.IdentifierNode); !is || name.Ident != secretFunction {
		return
	}
	if len(command.Args) == 2 {
		if name, is := command.Args[1].(*parse.StringNode); is {
			w.secrets = append(w.secrets, name.Text)
			if err := CheckSecretName(name.Text); err != nil {
				w.err = Invalidf("%s: %v", w.name, err)
			}
			return
		}
	}
	w.err = Invalidf(`%s: {{%s}}: expected {{secret "NAME"}}`, w.name, command)
}

// checkNoSecrets rejects references where no secrets are available.
func (h Webhook) checkNoSecrets(field string) error {
	if names := h.SecretNames(); len(names) > 0 {
		return Invalidf("%s: secret %s: only a job's own webhooks can use cluster secrets; write the value here and restrict access to this file", field, quoted(names[0]))
	}
	return nil
}

// secretAction matches a secret in an address, whatever else the template does with it.
var secretAction = regexp.MustCompile(`\{\{-?\s*\(?secret "([^"]*)".*?\}\}`)

// plainURL returns the address without executing its template: secrets are replaced by their
// names. If it begins with a secret, isSecret is true and the result is secret://NAME.
func (h Webhook) plainURL() (text string, isSecret bool) {
	text = strings.TrimSpace(h.URL)
	if secretWhole.MatchString(text) {
		return text, true
	}
	if at := secretAction.FindStringSubmatchIndex(text); at != nil && at[0] == 0 {
		return "secret://" + text[at[2]:at[3]], true
	}
	text = secretAction.ReplaceAllString(text, "$1")
	return templateAction.ReplaceAllString(text, "{}"), false // which is not valid in a host
}
