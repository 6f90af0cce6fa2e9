// Package status reports the state of one running node: its metadata log, its consensus topics and their plugins. The
// same facts go to the admin listener, the metrics, the console and the tagged fields of Kafka's responses.
//
// It only reads the broker's components. Set a type's fields before its first use; its methods may then run concurrently.
package status
