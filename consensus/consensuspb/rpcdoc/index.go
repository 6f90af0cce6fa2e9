package main

import (
	"fmt"
	"strings"
)

const (
	indexPage    = "README.md"
	messagesPage = "messages.md"
)

const preface = `# The calls

` + mark + `

The service is ` + "`consensus.v1.Consensus`" + `. The broker is the client of every call; a plugin
sends its notifications on streams that the broker opens. Each page gives a call's request and
response, the applicable rules of [contract.md](../contract.md), its error codes and an example.
The .proto is authoritative and has the field numbers.

A unary call fails with a gRPC status that carries an [Error](messages.md#error) as a detail;
in streams errors go in-band where a message has room for one. A call that a plugin does not
offer is answered UNIMPLEMENTED. Examples are proto3 JSON with the names of the .proto:
` + "`bytes`" + ` are base64, 64-bit numbers are strings, and zero or empty fields are omitted.

| call | | rules |
|---|---|---|
`

func (f file) index() string {
	var b strings.Builder
	b.WriteString(preface)
	for _, r := range f.rpcs {
		fmt.Fprintf(&b, "| [%s](%s.md) | %s | %s |\n", r.name, r.name, r.words, strings.Join(r.rules, ", "))
	}
	b.WriteString("\nTypes shared by several calls are in [messages.md](messages.md).\n")
	return b.String()
}

// messages renders the page of types that belong to no single call.
func (f file) messages(own map[string]string) string {
	var b strings.Builder
	b.WriteString("# Messages and enums\n\n" + mark + "\n\nTypes shared by several [calls](README.md).\n")
	here := map[string]bool{}
	for _, d := range f.types {
		here[d.name] = own[d.name] == ""
	}
	for _, d := range f.types {
		if here[d.name] {
			f.write(&b, d, here)
		}
	}
	return b.String()
}
