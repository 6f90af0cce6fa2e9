// Package examples keeps the printed examples honest. It finds the commands in Markdown pages and in help texts
// ([InPage], [InHelp]), reads the test scripts that run them ([ParseScript]), and reports every example that no test
// runs and checks ([Coverage]). It runs nothing itself; test/cli does, and says how to add an example.
package examples
