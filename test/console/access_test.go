//go:build integration

package console

import (
	"net/http"
	"testing"
)

//test:long
func TestAccess(t *testing.T) {
	b := visit(t, admin, "access")
	b.Want("checkout SCRAM-SHA-256", hostileUser)
	b.Check("users")
	b.Follow("tbody tr:last-child a[href*=acls]")
	b.Want("User:viewer allow read topic orders any")
	b.WantNot("checkout")

	b.Go("access/acls")
	b.Want("User:"+hostileUser, `../a/b?c#d%2F \u202e`+markup)
	b.Check("acls")
	b.Follow("Quotas")
	b.Want("checkout any producer_byte_rate 10 MiB/s", "any "+markup+" consumer_byte_rate 1 MiB/s")
	b.Check("quotas")
}

//test:long
func TestAccessOfARestrictedUser(t *testing.T) {
	b := visit(t, viewer, "")
	for _, address := range []string{"access", "access/acls", "access/quotas"} {
		b.Try(address)
		b.WantStatus(http.StatusForbidden)
		b.WantNot("checkout")
	}
}
