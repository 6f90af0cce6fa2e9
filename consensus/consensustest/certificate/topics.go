package certificate

// TopicsAnswer is the kit's answer to whether a backend can carry topics.
type TopicsAnswer string

// The answers.
const (
	TopicsYes       TopicsAnswer = "yes"
	TopicsNo        TopicsAnswer = "no"
	TopicsNotJudged TopicsAnswer = "not judged"
)

// TopicsVerdict is the verdict "can carry topics". It is separate from the levels: a backend that does not earn it
// keeps its level and its certificate.
type TopicsVerdict struct {
	Answer TopicsAnswer `json:"verdict"`
	// Why says what is missing, broken or unchecked. It is empty for TopicsYes.
	Why string `json:"why,omitempty"`
}

// Earned reports whether the backend can carry topics.
func (v TopicsVerdict) Earned() bool { return v.Answer == TopicsYes }

// String returns the answer and its reason.
func (v TopicsVerdict) String() string {
	if v.Why == "" {
		return string(v.Answer)
	}
	return string(v.Answer) + ": " + v.Why
}

// CarriesTopics returns the verdict of the run that earned the certificate.
func (c Certificate) CarriesTopics() TopicsVerdict {
	if c.Topics.Answer == "" {
		return TopicsVerdict{TopicsNotJudged, "the certificate predates the topic cases"}
	}
	return c.Topics
}
