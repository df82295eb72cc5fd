package option

import (
	"fmt"
	"testing"
)

func TestOnlyWhatConnectsIsKnownInAdvance(t *testing.T) {
	keys := map[string]string{}
	for _, c := range []struct {
		config map[string]string
		want   string
	}{
		{
			map[string]string{"url": " https://a.example ", "body": "private", "headers": "Authorization: x"},
			"map[url:https://a.example]",
		},
		{map[string]string{"url": `https://me:p@ss@a.example/{{param "x"}}?mail=a@b#c`}, "map[url:https://a.example]"},
		{map[string]string{"url": `https://me:{{secret "password"}}@a.example`}, "map[url:https://a.example]"},
		{map[string]string{"url": "http://[::1]:8080?x", "method": "POST"}, "map[method:POST url:http://[::1]:8080]"},
		{
			map[string]string{"url": "https://a.example", "tlsRootCAsFile": "/ca.pem"},
			"map[tlsRootCAsFile:/ca.pem url:https://a.example]",
		},
		{map[string]string{"url": `https://{{secret "host"}}/`}, "map[]"},
		{map[string]string{"url": `{{secret "url"}}`}, "map[]"},
		{map[string]string{"url": "https://a.example", "method": `{{param "verb"}}`}, "map[]"},
		{map[string]string{}, "map[]"},
	} {
		options, key := OfConnection(ExecutorHTTP, c.config)
		if got := fmt.Sprint(options); got != c.want {
			t.Errorf("%v: got %s, want %s", c.config, got, c.want)
		}
		keys[key] = c.want
	}
	if len(keys) != 4 {
		t.Errorf("want a key for each of four different results, got %q", keys)
	}
	if options, _ := OfConnection(ExecutorNATS, map[string]string{"url": "nats://a.example"}); options != nil {
		t.Errorf("nats: got %v", options)
	}
}
