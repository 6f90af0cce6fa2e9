// Pack writes the files of a release, except for those that nfpm writes. The Makefile calls it.
//
// Its output depends only on its arguments' contents and on two environment variables: VERSION, and
// SOURCE_DATE_EPOCH for the time of every file.
package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"time"

	"golang.org/x/mod/semver"
)

const usage = `usage:
  pack check                               check that VERSION suits a release
  pack image OUT NAME:TAG EXECUTABLE...    an OCI archive, with a platform for each executable and the toolbox beside it
  pack root DIRECTORY EXECUTABLE           the image's files
  pack archive OUT.tar.gz PATH...          files and directories, below a directory named like OUT
  pack chart OUT DIRECTORY                 a Helm chart
  pack sbom OUT EXECUTABLE...              a bill of materials, in CycloneDX
  pack copyright OUT EXECUTABLE            the licences of all code in it
  pack checksums OUT                       SHA-256 of the other files in its directory`

// release is what all files of a release have in common.
type release struct {
	version string // v1.2.3
	time    time.Time
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	r, err := newRelease(os.Getenv("VERSION"), os.Getenv("SOURCE_DATE_EPOCH"))
	if err != nil {
		return err
	}
	is := func(command string, operands int) bool { return len(args) > operands && args[0] == command }
	switch {
	case is("check", 0):
		return checkVersion(r.version)
	case is("image", 3):
		return r.image(args[1], args[2], args[3:])
	case is("root", 2):
		return r.root(args[1], args[2])
	case is("archive", 2):
		return r.archive(args[1], args[2:])
	case is("chart", 2):
		return r.chart(args[1], args[2])
	case is("sbom", 2):
		return r.sbom(args[1], args[2:])
	case is("copyright", 2):
		return writeCopyright(args[1], args[2])
	case is("checksums", 1):
		return checksums(args[1])
	default:
		return errors.New(usage)
	}
}

// imageTag is what a version must look like as well. It rules out the plus sign of semantic versions.
var imageTag = regexp.MustCompile(`^[\w.-]{1,128}$`)

// checkVersion refuses a version that the chart or the image's tag cannot have. Packages and archives take any.
func checkVersion(version string) error {
	if semver.Canonical(version) != version || !imageTag.MatchString(version) {
		return fmt.Errorf("VERSION is %q, but the chart and the image need one like v1.2.3 or v1.2.3-rc.1", version)
	}
	return nil
}

func newRelease(version, epoch string) (release, error) {
	seconds, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return release{}, fmt.Errorf("SOURCE_DATE_EPOCH is %q, which is not a number of seconds", epoch)
	}
	return release{version, time.Unix(seconds, 0).UTC()}, nil
}
