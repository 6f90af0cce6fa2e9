package main

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
)

// lastRelease is the newest released commit. Every check of the gate has passed on it.
const lastRelease = "06776868"

// withoutUnchanged drops the jobs whose inputs are the same as in a release, and says so. Their tools take minutes to
// build or install, and would only repeat their verdict.
func withoutUnchanged(ctx context.Context, jobs []job, release string, out io.Writer) (needed []job) {
	for _, j := range jobs {
		if len(j.inputs) > 0 && unchangedSince(ctx, release, j.inputs) {
			fmt.Fprintf(out, "not needed, because its inputs are those of release %s: %s\n", release, j.name())
			continue
		}
		needed = append(needed, j)
	}
	return needed
}

// unchangedSince reports whether the files that match the pathspecs are those of a commit. It reports false if git
// cannot tell, as in a shallow clone.
func unchangedSince(ctx context.Context, commit string, pathspecs []string) bool {
	for _, listChanges := range [][]string{{"diff", "--name-only", commit, "--"}, {"ls-files", "--others", "--exclude-standard", "--"}} {
		changes, err := exec.CommandContext(ctx, "git", slices.Concat(listChanges, pathspecs)...).Output()
		if err != nil || len(changes) > 0 {
			return false
		}
	}
	return true
}

// unconditional returns the release check's copy of a job that has inputs. It always runs, because a new compiler or
// linter can change the verdict on the same files.
func (j job) unconditional() job {
	j.includes = j.name()
	j.tier, j.inputs = dist, nil
	return j
}
