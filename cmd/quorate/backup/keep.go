package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/parse"
)

// keepFlag is the value of --keep, which remembers its spelling.
type keepFlag struct {
	cli.Duration
	text string
}

// Set implements pflag.Value.
func (k *keepFlag) Set(text string) error {
	k.text = text
	return k.Duration.Set(text)
}

var (
	unitM = regexp.MustCompile(`[\d.]\s*m([^a-zA-Z]|$)`)
	// clockUnits show that an m means minutes: hours before it, or seconds after it.
	clockUnits = regexp.MustCompile(`[\d.]\s*(?i:h[a-z]*)\s*[\d.]+\s*m|m\s*[\d.]+\s*(?i:m?s)`)
)

// mayMeanMonths reports whether other backup tools would read months in the value.
func (k *keepFlag) mayMeanMonths() bool {
	return unitM.MatchString(k.text) && !clockUnits.MatchString(k.text) && !parse.IsISODuration(k.text)
}

// confirm warns of a value that may have been meant as months. On a terminal, it also asks, unless nothing will be deleted.
func (k *keepFlag) confirm(cmd *cobra.Command, dryRun bool) error {
	if !k.mayMeanMonths() {
		return nil
	}
	cli.Warnf(cmd, "in --keep %s, m means minutes, not months; write min for minutes, and 30d for a month", k.text)
	if dryRun || !isTerminal(cmd.InOrStdin()) {
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Delete the points that are older than %v? Type yes: ", time.Duration(k.Duration))
	answers := make(chan string, 1)
	go func() { // a read cannot be interrupted
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // anything but yes declines
		answers <- line
	}()
	select {
	case answer := <-answers:
		if strings.TrimSpace(answer) == "yes" {
			return nil
		}
	case <-cmd.Context().Done():
	}
	return errors.New("nothing was deleted")
}

func isTerminal(in io.Reader) bool {
	f, ok := in.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}
