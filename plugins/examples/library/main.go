//go:build ignore

// Command dragonboat is a consensus backend for Quorate, built on the library Dragonboat.
package main

import (
	"fmt"
	"log/slog"

	"github.com/lni/dragonboat/v4/logger"
	"github.com/quorate/quorate/consensus/sdk"

	"github.com/quorate/quorate/plugins/examples/library/internal/glue"
)

const name = "dragonboat"

func main() {
	logger.SetLoggerFactory(func(string) logger.ILogger { return libraryLog{} })
	sdk.Serve(glue.New(glue.Config{Name: name, Version: "0.1.0", PeerProtocol: 1, Start: start}))
}

// libraryLog passes Dragonboat's messages to the broker (rule L7). Its warnings include every vote.
type libraryLog struct{}

func (libraryLog) SetLevel(logger.LogLevel)      {}
func (libraryLog) Debugf(string, ...any)         {}
func (libraryLog) Infof(f string, a ...any)      { slog.Debug("library", "text", fmt.Sprintf(f, a...)) }
func (l libraryLog) Warningf(f string, a ...any) { l.Infof(f, a...) }
func (libraryLog) Errorf(f string, a ...any)     { slog.Warn("library", "text", fmt.Sprintf(f, a...)) }
func (libraryLog) Panicf(f string, a ...any)     { panic(fmt.Errorf(f, a...)) }
