package schemas

import (
	"errors"
	"fmt"
	"time"
)

// The limits of a key or a value. DESIGN.md lists all limits.
const (
	maxStoredBytes = 4 << 20
	maxTextBytes   = 8 << 20
	// maxCost bounds the memory and the steps that leave no trace in the text, both counted as bytes.
	maxCost  = 32 << 20
	maxDepth = 100
	// A Protobuf record is read as at most maxCandidates messages, at a cost of about maxTried in all.
	maxCandidates = 64
	maxTried      = 4 * maxCost
)

// The limits of a schema together with its references.
const (
	maxSchemaBytes = 1 << 20
	maxReferences  = 100
	maxSchemaDepth = 1000
	maxNameBytes   = 4 << 10
	loadTimeout    = 10 * time.Second
)

// The limits of a Registry.
const (
	maxCached      = 1000
	maxCachedBytes = 8 << 20 // of the schemas' sources
	maxLoading     = 16
	maxCompiling   = 2
	// retryAfter is how long a failed lookup is remembered.
	retryAfter = 10 * time.Second
)

// A Decoder starts no more lookups within a window once maxMisses have failed. Much binary data begins like a schema id.
const (
	maxMisses = 32
	window    = 30 * time.Second
)

var errLimit = errors.New("it is too large to decode")

// limitError says which limit a record exceeds.
type limitError string

func (e limitError) Error() string { return fmt.Sprintf("%v: %s", errLimit, string(e)) }
func (limitError) Unwrap() error   { return errLimit }

const (
	errStoredSize limitError = "it has more than 4 MiB"
	errTextSize   limitError = "its text would have more than 8 MiB"
	errCost       limitError = "it has too many fields"
	errDepth      limitError = "it is nested more than 100 levels deep"
)
