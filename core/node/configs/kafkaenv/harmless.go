package kafkaenv

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// otherService matches the settings of what a node neither runs nor connects to. Their secrets guard none of its ports.
	otherService = regexp.MustCompile(`^(confluent\.(telemetry|metrics|reporters|monitoring|license|support|balancer|tier|schema\.registry|basic\.auth|bearer\.auth|ssl|` +
		`security\.event\.logger)|password\.encoder|` +
		`(kafka\.)?rest|schema\.registry|cruise\.control|zookeeper|jmx|log4j|config\.providers|remote\.log|rsm|rlmm|delegation\.token)\.`)
	// detail matches the settings, also those for one listener, that only tune security or concern a broker's own logins.
	// Another variable turns that security on, and is translated or refused.
	detail = regexp.MustCompile(`(^|\.)(sasl\.(kerberos|login|client|mechanism\.(inter\.broker|controller)|server\.max)|` +
		`sasl\.oauthbearer\.(assertion|client|scope|token|allow|jwt\.retriever|jwks\.endpoint\.retry)|` +
		`ssl\.(allow|protocol|endpoint|keymanager|trustmanager|secure\.random|(key|keystore|truststore)\.(type|password|credentials)))($|\.)`)
)

// securityDefaults holds Kafka's defaults of the remaining settings for security.
var securityDefaults = map[string]string{
	"principal.builder.class":              "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
	"sasl.enabled.mechanisms":              "GSSAPI",
	"sasl.oauthbearer.jwt.validator.class": "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
}

// isHarmless reports whether a node admits no further client by ignoring a variable, whatever its name suggests.
func isHarmless(v variable) bool {
	if strings.HasSuffix(v.setting, "ssl.enabled.protocols") {
		return slices.Contains(v.list(), "TLSv1.2") // the oldest that a node speaks
	}
	return slices.Contains([]string{"none", "false", "plaintext"}, strings.ToLower(v.value)) ||
		v.value == securityDefaults[v.setting] || otherService.MatchString(v.setting) || isDetail(v.setting)
}

// isDetail looks only at the last setting that a name contains, because a listener may be called SASL_CLIENT.
func isDetail(setting string) bool {
	return detail.MatchString(setting[max(0, strings.LastIndex(setting, ".ssl."), strings.LastIndex(setting, ".sasl.")):])
}
