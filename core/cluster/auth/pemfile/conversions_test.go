package pemfile

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// Each of the manual's commands writes a file that works.
func TestManualsConversions(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("install openssl to run this test")
	}
	page := string(must(os.ReadFile("../../../../docs/operations/certificates.md")))
	commands := regexp.MustCompile("`openssl ([^`]* -out (\\S+))`").FindAllStringSubmatch(page, -1)
	if len(commands) == 0 {
		t.Fatal("the page has no table of conversions")
	}
	t.Chdir(t.TempDir())
	openssl := func(arguments string) {
		if out, err := exec.Command("openssl", strings.Fields(arguments)...).CombinedOutput(); err != nil {
			t.Fatalf("openssl %s: %v\n%s", arguments, err, out)
		}
	}
	cert, key := issue()
	write(t, "cert.pem", block("CERTIFICATE", cert))
	write(t, "key.pem", block("PRIVATE KEY", key))
	write(t, "server.der", cert)
	openssl("pkey -in key.pem -aes256 -passout pass:secret -out encrypted.key")
	openssl("pkcs12 -export -in cert.pem -inkey key.pem -passout pass:secret -out server.p12")

	for _, command := range commands {
		arguments, converted := command[1], command[2]
		write(t, converted, "")
		openssl(arguments + " -passin pass:secret")
		if _, err := ReadPair("cert.pem", "key.pem"); err != nil {
			t.Errorf("after openssl %s: %v", arguments, err)
		}
	}
}
