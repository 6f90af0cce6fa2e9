// Package wire translates between the consensus contract and its protobuf form: values,
// errors and snapshot chunks. It also tunes the gRPC connection that carries them. The SDK and
// the host share it so that they always agree.
//
// Receivers follow rule V2: an unknown enum value means unspecified, and a missing message
// means its zero value.
package wire
