package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"time"
)

// between is the interval between status lines.
const between = 5 * time.Second

// printLines reads commands from the input, one per line, and prints what happens.
func printLines(ctx context.Context, cfg Config, c *cluster) error {
	commands := make(chan string)
	go func() { // ends with the input, or with the process if that never ends
		defer close(commands)
		in := bufio.NewScanner(cfg.In)
		for in.Scan() {
			select {
			case commands <- in.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	say := func(text string) { fmt.Fprintf(cfg.Out, "%s  %s\n", time.Now().Format(time.TimeOnly), text) }
	say(summary(c.look(ctx)))
	fmt.Fprintln(cfg.Out, "commands:", Help)
	tick := time.NewTicker(between)
	defer tick.Stop()
	for {
		select {
		case line, ok := <-commands:
			if !ok {
				return nil
			}
			told, err := c.do(ctx, line)
			if errors.Is(err, errQuit) || ctx.Err() != nil {
				return nil
			}
			if err != nil {
				told = err.Error()
			}
			if told != "" {
				say(told)
			}
		case <-tick.C:
			say(summary(c.look(ctx)))
		case <-ctx.Done():
			return nil
		}
	}
}
