package main

import (
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/crypto/x509roots/fallback/bundle"
	"golang.org/x/sys/unix"
)

// nodeUser is the id of the image's user and its group. The apache/kafka image has the same, so volumes that were
// prepared for it work.
const nodeUser = 1000

// rootFiles returns the image's file system, parents first.
func rootFiles(executable string) ([]entry, error) {
	program, err := os.ReadFile(executable)
	if err != nil {
		return nil, err
	}
	toolboxPath := filepath.Join(filepath.Dir(executable), toolboxName)
	toolbox, err := os.ReadFile(toolboxPath)
	if err != nil {
		return nil, err
	}
	license, err := copyright(executable, toolboxPath)
	if err != nil {
		return nil, err
	}
	dir := func(name string) entry { return entry{name: name, mode: 0o755} }
	file := func(name string, content []byte) entry { return entry{name: name, mode: 0o644, content: content} }
	// A new volume inherits this. Group 0 may write because OpenShift runs a container as some user of that group.
	// There is one wherever compose files for other images mount theirs: see core/node/configs/volumes.go.
	volume := func(name string) entry { return entry{name: name, mode: 0o770, user: nodeUser} }
	return append([]entry{
		volume("bitnami/"), volume("bitnami/kafka/"), volume("bitnami/kafka/data/"),
		dir("etc/"),
		file("etc/group", fmt.Appendf(nil, "root:x:0:\nquorate:x:%d:\n", nodeUser)),
		file("etc/passwd", fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nquorate:x:%d:%[1]d::/tmp:/sbin/nologin\n", nodeUser)),
		dir("etc/ssl/"), dir("etc/ssl/certs/"), file("etc/ssl/certs/ca-certificates.crt", authorities()),
		volume("kafka/"), volume("kafka/data/"),
		{name: "tmp/", mode: 0o1777},
		{name: "tmp/kafka-logs/", mode: 0o777, user: nodeUser}, // any user could have created these two
		{name: "tmp/kraft-combined-logs/", mode: 0o777, user: nodeUser},
		dir("usr/"), dir("usr/bin/"),
		{name: "usr/bin/quorate", mode: 0o755, content: program},
		dir("usr/share/"), dir("usr/share/doc/"), dir("usr/share/doc/quorate/"), file("usr/share/doc/quorate/copyright", license),
		dir("var/"), dir("var/lib/"),
		volume("var/lib/kafka/"), volume("var/lib/kafka/data/"), volume("var/lib/kraft-combined-logs/"),
		volume("var/lib/quorate/"), volume("var/lib/redpanda/"), volume("var/lib/redpanda/data/"),
	}, toolboxFiles(toolbox)...), nil
}

// authorities returns Mozilla's root certificates, with which a node verifies an OAuth provider. A PEM file cannot
// express the constraints that some of them have, so those are left out.
func authorities() []byte {
	var all [][]byte
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}))
		}
	}
	return slices.Concat(all...)
}

// root writes the image's file system into a new directory.
func (r release) root(dir, executable string) error {
	files, err := rootFiles(executable)
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	for _, e := range files {
		name := filepath.Join(dir, e.name)
		if e.link != "" {
			if err := os.Symlink(e.link, name); err != nil {
				return err
			}
			continue
		}
		if e.isDir() {
			err = os.Mkdir(name, 0o700)
		} else {
			err = os.WriteFile(name, e.content, 0o600)
		}
		if err != nil {
			return err
		}
		if err := os.Chown(name, e.user, 0); err != nil {
			return err
		}
		if err := syscall.Chmod(name, uint32(e.mode)); err != nil {
			return err
		}
	}
	at := unix.NsecToTimeval(r.time.UnixNano())
	for _, e := range files { // last, because adding a file changes its directory's time
		if err := unix.Lutimes(filepath.Join(dir, e.name), []unix.Timeval{at, at}); err != nil {
			return err
		}
	}
	return nil
}
