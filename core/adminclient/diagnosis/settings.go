package diagnosis

// Settings says where the brokers disagree about the cluster settings, as of one broker's metadata.
type Settings struct {
	// Disputes lists the settings for which the brokers propose different values.
	Disputes []Dispute `json:"disputes,omitempty"`
	// Unreported lists the brokers whose config files are not known, if a setting has no agreed value.
	Unreported []int32 `json:"unreported,omitempty"`
}

// A Dispute is a cluster setting with several proposed values.
type Dispute struct {
	Setting string `json:"setting"`
	// Agreed reports that InEffect has once been agreed. Otherwise it is the safest value.
	Agreed   bool   `json:"agreed"`
	InEffect string `json:"in_effect"`
	// Hidden reports that all values are left out, because reading them takes a further permission.
	Hidden  bool     `json:"hidden,omitempty"`
	Parties []*Party `json:"parties"`
}

// A Party is the brokers that propose the same value in the same way.
type Party struct {
	Brokers []int32 `json:"brokers"`
	Value   string  `json:"value"`
	// Prevails reports that its value is in effect.
	Prevails bool `json:"prevails,omitempty"`
	// Own reports that the value was set for these brokers at run time, and so overrides their files.
	Own bool `json:"own,omitempty"`
}
