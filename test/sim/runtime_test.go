//go:build integration

package sim

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// runtimeEdits remove everything that the Go runtime decides by chance or by the real clock. Each
// code must occur once in its file, which is relative to package runtime. In with, $0 is code.
var runtimeEdits = []struct{ file, code, with string }{
	// The keys of hash functions, and so the order of maps.
	{"rand.go", "globalRand.state.Init(*seed)", "globalRand.state.Init([32]byte{})"},
	// The seed of each map, and where its iterations begin.
	{"rand.go", "func rand() uint64 {", "$0 if true { return simulatedRand(0) }"},
	// The broker's jitter, placement and session ids.
	{"../math/rand/v2/rand.go", "runtime_rand runtime.rand", "runtime_rand runtime.simulatedChoice"},
	// The choice among ready select cases, and the order of timers that fire at the same instant.
	{"select.go", "cheaprandn(uint32(norder + 1))", "uint32(simulatedChoice() % uint64(norder+1))"},
	{"time.go", "t.rand = cheaprand()", "t.rand = uint32(simulatedChoice())"},
	// A select visits its channels by address, which decides the order in which it starts their timers.
	{"chan.go", "\tlock mutex", "$0; serial uintptr"},
	{"chan.go", "c.dataqsiz = uint(size)", "$0; simulatedChannels++; c.serial = simulatedChannels"},
	{"select.go", "return uintptr(unsafe.Pointer(c))", "return c.serial"},
	// Preemption after 10 ms of real time, or in a slow system call. It remains for endless
	// loops, so that the test's timeout still fires.
	{"proc.go", "pd.schedwhen+forcePreemptNS <= now", "pd.schedwhen != 0 && pd.schedwhen+30e9 <= now"},
	{"proc.go", "if runqempty(pp) && sched.nmspinning.Load()+sched.npidle.Load() > 0 &&", "if !sysretake || runqempty(pp) && sched.nmspinning.Load()+sched.npidle.Load() > 0 &&"},
	// A goroutine that has yielded resumes on every 61st tick of the scheduler. Neither earlier seeds
	// nor the runtime's own goroutines may shift that count.
	{"proc.go", "mp.p.ptr().schedtick++", "if gp.bubble != nil { $0 }"},
	{"synctest.go", "bubble.now = synctestBaseTime", "$0; simulatedChoices, gp.m.p.ptr().schedtick = 0, 1"},
	// The runtime's own goroutines wake by the real clock, and would displace the one that runs next.
	{"proc.go", "func runqput(pp *p, gp *g, next bool) {", "$0 next = next && gp.bubble != nil"},
}

// runtimeAdditions is appended to runtime/rand.go. A seed reaches these functions through the
// simulated time, which follows from the latencies that the seed picks.
const runtimeAdditions = `
// simulatedRand keeps no state. Caches that are filled once per process also create maps, and
// would otherwise make a seed depend on the seeds before it.
//
//go:nosplit
func simulatedRand(x uint64) uint64 {
	if bubble := getg().bubble; bubble != nil {
		x += uint64(bubble.now)
	}
	x *= 0xa0761d6478bd642f
	hi, lo := bits.Mul64(x, x^0xe7037ed1a0b428db)
	return hi ^ lo
}

var (
	simulatedChoices  uint64
	simulatedChannels uintptr
)

// simulatedChoice varies within an instant, so that a loop does not make the same choice each time.
//
//go:linkname simulatedChoice
func simulatedChoice() uint64 {
	simulatedChoices++
	return simulatedRand(simulatedChoices)
}
`

// mapHashes matches the places where package internal/runtime/maps hashes a key that may be an address.
var mapHashes = regexp.MustCompile(`(hash :?= )((?:typ\.Hasher|memHash64AES|memHash64Fallback)\(.*, m\.seed\))`)

// mapAdditions is appended to that package, and wraps those hashes.
const mapAdditions = `
// simulatedHash is the same for all keys that may be addresses, which vary between runs. The order
// of such a map, for example of a context's children, then follows from its insertions and deletions.
func simulatedHash(typ *abi.MapType, hash, seed uintptr) uintptr {
	if kind := typ.Key.Kind(); kind == abi.Pointer || kind == abi.Chan || kind == abi.Interface {
		return seed
	}
	return hash
}
`

// runtimeSources returns the edited files of the standard library.
func runtimeSources(t *testing.T) sources {
	t.Helper()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	must.NoError(t, err)
	dir := filepath.Join(strings.TrimSpace(string(root)), "src", "runtime")
	files := sources{}
	for _, e := range runtimeEdits {
		path := filepath.Join(dir, e.file)
		if files[path] == "" {
			text, err := os.ReadFile(path)
			must.NoError(t, err)
			files[path] = string(text)
		}
		if n := strings.Count(files[path], e.code); n != 1 {
			t.Fatalf("%q occurs %d times in %s; update runtimeEdits for this version of Go", e.code, n, path)
		}
		files[path] = strings.Replace(files[path], e.code, strings.ReplaceAll(e.with, "$0", e.code), 1)
	}
	files[filepath.Join(dir, "rand.go")] += runtimeAdditions

	dir = filepath.Join(dir, "../internal/runtime/maps")
	for path, text := range readSources(t, dir) {
		files[path] = mapHashes.ReplaceAllString(text, "${1}simulatedHash(typ, $2, m.seed)")
	}
	files[filepath.Join(dir, "map.go")] += mapAdditions
	return files
}
