package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// cronitor-endpoint counts towards the limit of services, in Check as in Hooks.
func TestCronitorCountsAsService(t *testing.T) {
	c := Config{CronitorEndpoint: "https://127.0.0.1/p/key"}
	for n := range 40 {
		c.Notify = slices.Repeat([]string{"ntfy https://127.0.0.1/topic"}, n)
		_, err := c.Hooks()
		if refused := strings.Contains(c.Check().Error(), "services: expected"); refused != (err != nil) {
			// A member needs more than this.
			t.Fatalf("with %d services the check refuses it: %t; the member: %v", n, refused, err)
		}
	}
}

// Hooks passes on every notification setting.
func TestEverySettingReachesTheNotifier(t *testing.T) {
	hooks, err := Config{
		PreWebhookEndpoint: "http://a",
		PreWebhookHeaders:  []string{"A: 1"},
		PreWebhookPayload:  "x",
		WebhookEndpoint:    "http://b",
		WebhookHeaders:     []string{"B: 2"},
		WebhookPayload:     "y",
		WebhookOnlyFailure: true,
		MailHost:           "mail",
		MailPort:           25,
		MailUsername:       "u",
		MailPassword:       "p",
		MailFrom:           "a@b.example",
		MailPayload:        "z",
		MailSubjectPrefix:  "[x]",
		MailOnlyFailure:    true,
		MailRequireTLS:     true,
		MailIncidents:      true,
		Notify:             []string{"ntfy https://c"},
		NotifyWhen:         []string{"failure"},
		ScopeNotifyAllow:   []string{"127.0.0.1:9093"},
		ExternalURL:        "https://d",
		ClusterName:        "e",
	}.Hooks()
	if err != nil {
		t.Fatal(err)
	}
	var look func(of string, v reflect.Value)
	look = func(of string, v reflect.Value) {
		for i := range v.NumField() {
			name := of + v.Type().Field(i).Name
			if v.Field(i).Kind() == reflect.Struct {
				look(name+".", v.Field(i))
			} else if v.Type().Field(i).IsExported() && v.Field(i).IsZero() {
				t.Errorf("%s is not set", name)
			}
		}
	}
	look("", reflect.ValueOf(hooks))
}
