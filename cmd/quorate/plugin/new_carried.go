package plugin

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

const (
	// versionFile names the quorate that wrote a carried folder.
	versionFile = "VERSION"
	// sumsFile lists the other files of a carried folder in the format of sha256sum. It tells Quorate's files from those
	// that the author has added or changed.
	sumsFile = "SHA256SUMS"
)

// carried is the folder of a project that belongs to Quorate, and that `plugin update-sdk` replaces.
type carried struct {
	folder      string
	sources     func() (files, error)
	afterUpdate []string // the commands that rebuild the project, if it has a build
}

// files returns the folder's content: the sources, the pages for plugin authors, the license, and a record of itself.
func (c carried) files(version string) (files, error) {
	content, err := c.sources()
	if err != nil {
		return nil, err
	}
	all, err := ownSources()
	if err != nil {
		return nil, err
	}
	for name := range all {
		if name == "LICENSE" || strings.HasPrefix(name, "docs/") {
			content[name] = all[name]
		}
	}
	content.unlinkMissing()
	content[versionFile] = "quorate " + version + "\n"
	var sums strings.Builder
	for _, name := range content.names() {
		fmt.Fprintf(&sums, "%s  %s\n", sumOf(content[name]), name)
	}
	content[sumsFile] = sums.String()
	return content, nil
}

func sumOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }
