// Package plugindoctor finds out why a consensus plugin does not start, and explains how to fix it. It
// performs the handshake itself, step by step, where the broker's library would only report a
// failure.
//
// It does not use gRPC. The last step, a real Describe, is left to the caller.
package plugindoctor
