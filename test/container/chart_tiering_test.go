//go:build integration && linux

package container

import (
	"testing"

	"github.com/quorate/quorate/test/must"
)

//test:dist
func TestChartTiering(t *testing.T) {
	need(t, "the chart's object store", "helm")
	t.Parallel()
	manifest, err := template(`{tiering: {url: "s3://records/shop", secret: keys, caSecret: authority}, serviceAccountName: uploader}`)
	must.NoError(t, err)
	wantIn(t, "the manifest", manifest, "url: s3://records/shop", "instance_credentials: false", `serviceAccountName: "uploader"`,
		"credentials_file: /etc/quorate/store/credentials", "mountPath: /etc/quorate/store,", `secretName: "keys"`,
		"ca: /etc/quorate/store-ca/ca.crt", "mountPath: /etc/quorate/store-ca,", `secretName: "authority"`)
}
