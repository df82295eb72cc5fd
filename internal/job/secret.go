package job

import (
	"slices"
	"strings"
	"text/template/parse"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// SecretNames returns the cluster secrets that a job's executor options, triggers and webhooks refer to,
// sorted and unique.
func (j Job) SecretNames() []string {
	if !j.mayNameSecrets() {
		return nil
	}
	names := slices.Concat(
		option.SecretNames(j.Executor, j.ExecutorConfig),
		j.Notify.Before.SecretNames(), j.Notify.After.SecretNames(),
	)
	for _, t := range j.Triggers {
		names = append(names, option.SecretNames(t.Kind, t.Options)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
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

// noSecrets returns "" for every secret.
func noSecrets(string) (string, error) { return "", nil }

// secretFunction is the template function for secrets. Its result has its own type, because
// addresses escape it differently from other values.
const secretFunction = "secret"

type secretText string

// SecretNames returns the cluster secrets that a webhook refers to, sorted and unique.
func (h Webhook) SecretNames() []string {
	names := map[string]bool{}
	for _, t := range h.appendTexts(nil, "") {
		if name := option.WholeSecret(t.text); name != "" {
			names[name] = true
		} else if strings.Contains(t.text, secretFunction) && strings.Contains(t.text, "{{") {
			if f, err := parseTemplate("webhook", t.text, escapeText); err == nil {
				for _, name := range f.walked.secrets {
					names[name] = true
				}
			}
		}
	}
	return check.SortedKeys(names)
}

// IsSecret reports whether the address refers to a secret; even its host may then be unknown.
func (h Webhook) IsSecret() bool { return len(Webhook{URL: h.URL}.SecretNames()) > 0 }

// resolveSecrets resolves a template's secrets before it is executed.
func (f *hookTemplate) resolveSecrets(values option.Lookup) error {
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
			if err := option.CheckSecretName(name.Text); err != nil {
				w.err = check.Within(w.name, err)
			}
			return
		}
	}
	w.err = check.Fieldf(w.name, `{{%s}}: expected {{secret "NAME"}}`, command)
}

// checkNoSecrets rejects references where no secrets are available.
func (h Webhook) checkNoSecrets(field string) error {
	if names := h.SecretNames(); len(names) > 0 {
		return check.Fieldf(field, "secret %s: only a job's own webhooks can use cluster secrets; write the value here and restrict access to this file", check.Quote(names[0]))
	}
	return nil
}
