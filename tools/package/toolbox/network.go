package main

import (
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

func hostname(c call) error {
	o := c.options("[-i]")
	wantsAddresses := o.BoolP("ip-address", "i", false, "")
	if err := o.parse(0, 0); err != nil {
		return err
	}
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	if !*wantsAddresses {
		return c.println(name)
	}
	addresses, err := net.LookupHost(name)
	if err != nil {
		return err
	}
	return c.println(strings.Join(addresses, " "))
}

// netcat only tests whether a port accepts connections.
func netcat(c call) error {
	o := c.options("-z [-v] [-w SECONDS] HOST PORT")
	scan, verbose, wait := o.BoolP("zero", "z", false, ""), o.BoolP("verbose", "v", false, ""), o.UintP("wait", "w", 0, "")
	if err := o.parse(2, 2); err != nil {
		return err
	}
	if !*scan {
		return o.unsupported("-z is missing")
	}
	address := net.JoinHostPort(o.Arg(0), o.Arg(1))
	conn, err := net.DialTimeout("tcp", address, time.Duration(*wait)*time.Second)
	if err != nil {
		return err
	}
	if *verbose {
		fmt.Fprintf(c.stderr, "Connection to %s succeeded\n", address)
	}
	return conn.Close()
}
