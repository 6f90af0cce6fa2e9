// Package cli tests the command line as users see it. Scripts run the real binary, with and without clusters of real
// processes, and check its output and exit code. The scripts are in testdata, one directory per setup; commands_test.go
// defines the commands they use beyond testscript's own.
package cli
