//go:build ignore

package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

const urlForm = "postgres://USER:PASSWORD@HOST:5432/DATABASE"

var (
	// wellFormed matches a URL with at most one @, which precedes the path, and libpq's form "host=db user=app".
	wellFormed = regexp.MustCompile(`^postgres(ql)?://([^@/?\s]*@)?[^@\s]*$|^(host|port|dbname|user|password|service|sslmode) *=`)
	hostName   = regexp.MustCompile(`^[\w.:%-]+$|^/`)
	sslMode    = regexp.MustCompile(`\?(.*&)?sslmode=\w|(^|\s)sslmode *= *'?\w`)
	// serverSettings are the parameters that may be passed on to the server. Any other is more likely a mistake.
	serverSettings = []string{"application_name", "options", "search_path", "timezone"}
	// needless matches parameters of libpq that pgx lacks, and that change nothing here: every call has a time limit, Go
	// keeps connections alive, and all text is ASCII.
	needless = regexp.MustCompile(`^((keepalives(_idle|_interval|_count)?|tcp_user_timeout|client_encoding|fallback_application_name|sslcompression|load_balance_hosts)=|gssencmode=(disable|prefer)$)`)
	// unsupported matches the other ones that pgx lacks. Ignoring them would change the server or weaken the connection.
	unsupported   = regexp.MustCompile(`^(hostaddr|replication|require(peer|ssl)|ssl(crl|crldir|keylogfile)|ssl_m(in|ax)_protocol_version|gss(encmode|lib|delegation)|scram_(client|server)_key|oauth_(issuer|client_id|client_secret|scope))$`)
	parameterName = regexp.MustCompile(`(?:^|[?&\s])([^?&\s=]+) *=`)
)

// parseURL never quotes the URL or the parser's error, because any part of a mistyped URL may belong to the password.
func parseURL(url string) (*pgxpool.Config, error) {
	url = strings.TrimSpace(url)
	if url == "" {
		return nil, errors.New("is missing: give the database's URL, or name a file that holds it in url_file")
	}
	if !wellFormed.MatchString(url) {
		return nil, errors.New("must have the form " + urlForm + "; in the user or the password, write @ as %40, / as %2F, ? as %3F and a space as %20")
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil || !isPlain(config.ConnConfig) {
		return nil, errors.New("must have the form " + urlForm + "?NAME=VALUE; check the user, the host, the port, the parameters and the files that they name, and write % as %25")
	}
	c := config.ConnConfig
	for name, value := range c.RuntimeParams {
		switch {
		case slices.Contains(serverSettings, strings.ToLower(name)):
		case needless.MatchString(name + "=" + value):
			delete(c.RuntimeParams, name) // the server would refuse it
		case unsupported.MatchString(name):
			return nil, fmt.Errorf("has libpq's parameter %s, which this driver does not support: remove it", name)
		default:
			return nil, unknownParameter(url, name)
		}
	}
	// libpq's default verifies no server and falls back to plain text, but the log has records and password hashes.
	namesMode := sslMode.MatchString(url) || os.Getenv("PGSSLMODE") != ""
	if !namesMode && slices.ContainsFunc(hosts(c), isRemote) {
		return nil, errors.New("names a server beyond loopback, but no sslmode: add the parameter sslmode=verify-full, with sslrootcert=FILE for a private authority, or sslmode=disable to accept plain text")
	}
	c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite // of several hosts, skip the standbys
	c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe               // a pooler may not know a prepared statement
	c.LookupFunc = dnsfallback.Lookup                                     // outlasts a dead name server
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 3*time.Second)
	config.PingTimeout = cmp.Or(config.PingTimeout, time.Second)
	config.MaxConns = 6
	return config, nil
}

// unknownParameter gives the parameter's position, because its name may be the rest of a password.
func unknownParameter(url, name string) error {
	const advice = "check its spelling, write an & in a password as %26, and give a setting of the server as options=-cNAME%3DVALUE"
	for i, match := range parameterName.FindAllStringSubmatch(url, -1) {
		if match[1] == name {
			return fmt.Errorf("has an unknown parameter in position %d: %s", i+1, advice)
		}
	}
	return errors.New("has an unknown parameter, perhaps in its service file: " + advice)
}

// isPlain reports whether the names that pgx prints in its errors are free of a misplaced password.
func isPlain(c *pgx.ConnConfig) bool {
	isOdd := func(host string) bool { return !hostName.MatchString(host) }
	return !slices.ContainsFunc(hosts(c), isOdd) && !strings.ContainsAny(c.User+c.Database, "=:;")
}

func hosts(c *pgx.ConnConfig) []string {
	all := []string{c.Host}
	for _, fallback := range c.Fallbacks {
		all = append(all, fallback.Host)
	}
	return all
}

// isRemote reports whether a host may be another machine. A path is the directory of a Unix socket.
func isRemote(host string) bool {
	return !strings.HasPrefix(host, "/") && !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback()
}
