//go:build !linux

package seaweed

import "syscall"

func endWithParent() *syscall.SysProcAttr { return nil }
