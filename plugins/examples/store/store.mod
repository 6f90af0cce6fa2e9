// The modules that pgx adds to a project; store.sum has their checksums. To update both files, run go get and go mod tidy
// in a project of `quorate plugin new --store`.
require (
	github.com/jackc/pgpassfile v1.0.0
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761
	github.com/jackc/pgx/v5 v5.13.0
	github.com/jackc/puddle/v2 v2.2.3
	golang.org/x/sync v0.25.0
)
