package main

import (
	"path"
	"slices"
	"strings"
)

const (
	// toolboxName is the executable that is built from ./toolbox. It lies beside quorate, in the build and in the image.
	toolboxName = "quorate-toolbox"
	entrypoint  = "/usr/bin/quorate-entrypoint"
)

var (
	utilities = []string{"bash", "cat", "cub", "cut", "env", "grep", "hostname", "nc", "sed", "seq", "sh", "sleep", "tail", "timeout"}
	// kafkaScripts includes those that only name the quorate command to use instead.
	kafkaScripts = []string{
		"kafka-acls", "kafka-broker-api-versions", "kafka-cluster", "kafka-configs", "kafka-console-consumer", "kafka-console-producer",
		"kafka-consumer-groups", "kafka-metadata-quorum", "kafka-server-start", "kafka-storage", "kafka-topics", "zookeeper-server-start",
	}
)

// toolboxFiles returns the toolbox under the names and in the places that the images of Apache, Confluent and Bitnami
// have for its commands, parents first. It needs the directories etc and usr/bin.
func toolboxFiles(program []byte) []entry {
	dir := func(name string) entry { return entry{name: name, mode: 0o755} }
	link := func(name string) entry { // relative, so that it also holds in an unpacked image
		return entry{name: name, mode: 0o777, link: strings.Repeat("../", strings.Count(name, "/")) + "usr/bin/" + toolboxName}
	}
	// Testcontainers edits these, as the image's user.
	script := func(name, text string) entry {
		return entry{name: "etc/confluent/docker/" + name, mode: 0o775, user: nodeUser, content: []byte("#!/bin/sh\n" + text + "\n")}
	}
	const unused = "# A node reads and checks its own environment."
	files := []entry{
		{name: "usr/bin/" + toolboxName, mode: 0o755, content: program},
		{name: "bin", mode: 0o777, link: "usr/bin"},
		link(entrypoint[1:]),
		dir("usr/sbin/"), // for the start script of Testcontainers for Go
		dir("etc/kafka/"), dir("etc/kafka/docker/"), link("etc/kafka/docker/run"),
		dir("etc/confluent/"), dir("etc/confluent/docker/"), link("etc/confluent/docker/launch"),
		script("bash-config", "set -e"), script("configure", unused), script("ensure", unused),
		script("run", "set -e\n/etc/confluent/docker/configure\n/etc/confluent/docker/ensure\n/etc/confluent/docker/launch \"$@\""),
		dir("opt/"), dir("opt/kafka/"), dir("opt/kafka/bin/"), dir("opt/bitnami/"), dir("opt/bitnami/kafka/"), dir("opt/bitnami/kafka/bin/"),
	}
	for _, name := range slices.Concat(utilities, kafkaScripts) {
		files = append(files, link("usr/bin/"+name))
	}
	for _, name := range kafkaScripts {
		for _, folder := range []string{"usr/bin", "opt/kafka/bin", "opt/bitnami/kafka/bin"} {
			files = append(files, link(path.Join(folder, name+".sh")))
		}
	}
	return files
}
