package broker_test

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/test/must"
)

func TestProxyOpensNoRouteToAnonymousVisitors(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(c *broker.Config) { c.Listeners[0].SASL, c.Static[settings.Authorizer] = nil, "false" })
	for _, mark := range [][]string{{"X-Forwarded-For", "192.0.2.7"}, {"Host", "192.0.2.1:8080"}} {
		for _, request := range everyRoute(t, "") {
			w.want(http.StatusUnauthorized, "admin/forwarded_is_local: true", request, url.Values{"confirm": {"x"}}, mark...)
		}
		program := append([]string{"Accept", "*/*"}, mark...)
		for _, request := range []string{"GET /consensus/snapshot", "POST /consensus/members", "POST /consensus/transfer-leader", "GET /debug/pprof/heap"} {
			w.want(http.StatusForbidden, "admin/forwarded_is_local: true", request, nil, program...)
		}
		for _, path := range []string{"/livez", "/metrics", "/metrics/cluster", "/consensus", "/replication"} {
			w.want(http.StatusOK, "", "GET "+path, nil, program...)
		}
	}
}

func TestConsoleTakesColonsInNamesAndPasswords(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(*broker.Config) {})
	basic := func(joined string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(joined)) }
	users := map[string]string{"team": "shop:a", "team:shop": "b:c", "arn:x::1:app": "d"}
	for user, password := range users {
		altered, err := w.adm.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
		must.NoError(t, err)
		must.NoError(t, altered.Error())
	}
	for user, password := range users {
		w.want(http.StatusForbidden, "User:"+user+" does not have", "GET /consensus", nil, "Authorization", basic(user+":"+password))
		w.want(http.StatusUnauthorized, "password is wrong", "GET /consensus", nil, "Authorization", basic(user+":wrong"))
	}
}
