package repository

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// A holder that cannot renew its lock stops after lockHeld, well before other commands may break the lock at lockLapsed.
const (
	lockRenewal  = 5 * time.Second
	lockHeld     = 40 * time.Second
	lockLapsed   = 60 * time.Second
	lockPatience = lockLapsed + 2*lockRenewal
	// unclockedLapse replaces lockLapsed for a command that has written nothing, and so does not know the store's clock.
	unclockedLapse = 5 * time.Minute
)

// lockName captures the machine and the process.
var lockName = regexp.MustCompile(`^` + lockFolder + `([0-9a-f]{16})-([1-9]\d{0,8})-[0-9a-f]{16}$`)

// ErrLockLapsed is returned once another command may have taken the location.
var ErrLockLapsed = errors.New("the lock on the location has lapsed, because this command was suspended or could not write there; repeat it")

// released replaces the time in a lock that its holder may not delete. Listings show it by its size.
const released = "released\n"

// Lock keeps other commands from changing a location. Stores have no conditional writes, so each command writes its own
// lock, and proceeds only if it then finds no other. A lock works where objects can be neither deleted nor replaced.
type Lock struct {
	at            *Location
	machine, name string
	written       []string                  // all its names so far; the last is name
	renewed       atomic.Pointer[time.Time] // when the last successful write began
	skew          time.Duration             // of the store's clock

	// unwritten is set if the disk had no room for the lock. newest is the id of the newest point at that time.
	unwritten bool
	newest    string
}

// Locked runs f while holding the lock, and cancels f if the lock lapses. If another command has the lock, Locked calls
// waiting and retries, for long enough that a dead command's lock would lapse.
func (l *Location) Locked(ctx context.Context, waiting func(error), f func(context.Context, *Lock) error) (err error) {
	lock := &Lock{at: l, machine: machineID()}
	lock.name = lock.newName()
	defer lock.release(context.WithoutCancel(ctx))
	if err := lock.acquire(ctx, waiting); err != nil {
		return err
	}
	held, cancel := context.WithCancelCause(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() { cancel(lock.keepRenewing(held)) })
	if err = f(held, lock); err != nil {
		err = cmp.Or(context.Cause(held), err)
	}
	cancel(nil)
	renewing.Wait()
	return err
}

// LockedToDelete is like Locked, for Prune and Drop. If the disk is too full for a lock, they run without one, and stop as
// soon as they notice another command.
func (l *Location) LockedToDelete(ctx context.Context, waiting func(error), f func(context.Context, *Lock) error) error {
	ran := false
	err := l.Locked(ctx, waiting, func(ctx context.Context, lock *Lock) error {
		ran = true
		return f(ctx, lock)
	})
	if ran || !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return err
	}
	lock := &Lock{at: l, machine: machineID(), unwritten: true}
	if lock.newest, err = l.newestID(ctx); err != nil {
		return err
	}
	return f(ctx, lock)
}

func (l *Location) newestID(ctx context.Context) (string, error) {
	entries, err := l.Entries(ctx)
	if len(entries) == 0 {
		return "", err
	}
	return entries[len(entries)-1].ID, nil
}

// confirm fails if the lock is unwritten, and a create may need an object that was listed before the call. Such a create
// either still has its lock, or has added a point.
func (k *Lock) confirm(ctx context.Context) error {
	if !k.unwritten {
		return nil
	}
	all, err := k.at.list(ctx, lockFolder, lockName)
	if err != nil {
		return err
	}
	rival, _ := k.judge(all, time.Now(), unclockedLapse)
	newest, err := k.at.newestID(ctx)
	if err == nil && (rival != "" || newest != k.newest) {
		return errors.New("the disk is too full for a lock, and another create or prune has run meanwhile; repeat the command once that has ended")
	}
	return err
}

func (k *Lock) newName() string {
	return fmt.Sprintf("%s%s-%d-%016x", lockFolder, k.machine, os.Getpid(), rand.Uint64())
}

func (k *Lock) acquire(ctx context.Context, waiting func(error)) error {
	withdrawn := true
	for began := time.Now(); ; {
		rival, err := k.peek(ctx, withdrawn)
		if err == nil && rival == "" {
			if rival, err = k.try(ctx); rival != "" {
				withdrawn = k.release(ctx)
			}
		}
		if err != nil || rival == "" {
			return err
		}
		busy := fmt.Errorf("another create or prune holds %s; the lock of a dead command lapses after %v", rival, lockLapsed)
		if time.Since(began) > lockPatience {
			return busy
		}
		waiting(busy)
		sleep.For(ctx, time.Second/4+rand.N(time.Second)) // random, so that two waiters do not keep colliding
	}
}

// peek looks for a rival without writing, if the last attempt could not be withdrawn. Otherwise two waiters would keep
// blocking each other.
func (k *Lock) peek(ctx context.Context, withdrawn bool) (rival string, _ error) {
	if withdrawn {
		return "", nil
	}
	all, err := k.at.list(ctx, lockFolder, lockName)
	rival, _ = k.judge(all, time.Now().Add(k.skew), lockLapsed)
	return rival, err
}

func (k *Lock) try(ctx context.Context) (rival string, _ error) {
	k.renewed.Store(new(time.Now()))
	if err := k.write(ctx); err != nil {
		return "", err
	}
	return k.findRival(ctx)
}

// write writes the lock. If the store refuses to replace it, the lock gets another name.
func (k *Lock) write(ctx context.Context) error {
	now := []byte(time.Now().UTC().Format(time.RFC3339Nano) + "\n") //nolint:forbidigo // a date
	err := k.at.put(ctx, k.name, now)
	if len(k.written) == 0 { // even after an error, it may exist
		k.written = []string{k.name}
	} else if name := k.newName(); err != nil && k.at.put(ctx, name, now) == nil {
		k.name, k.written, err = name, append(k.written, name), nil
	}
	return err
}

// release lets other commands proceed, and reports whether they can do so at once. Otherwise they wait for the lock to lapse.
func (k *Lock) release(ctx context.Context) bool {
	if k.at.tidy(ctx, k.written) {
		k.written = nil
		return true
	}
	return k.at.put(ctx, k.name, []byte(released)) == nil
}

// findRival returns the name of another command's valid lock, or "". It tries to delete the other locks. All times come from
// the store's clock.
func (k *Lock) findRival(ctx context.Context) (string, error) {
	all, err := k.at.list(ctx, lockFolder, lockName)
	own, listed := all[k.name]
	if !listed {
		return "", cmp.Or(err, errors.New("the store does not list an object that was just written; use one with consistent listings"))
	}
	k.skew = time.Until(own.Modified)
	rival, void := k.judge(all, own.Modified, lockLapsed)
	k.at.tidy(ctx, void)
	return rival, nil
}

// judge returns one valid lock of another command, and the void locks. The oldest come first, because a bucket may forbid
// deleting young objects.
func (k *Lock) judge(all map[string]objectstore.Object, now time.Time, lapse time.Duration) (rival string, void []string) {
	for _, o := range slices.SortedFunc(maps.Values(all), func(a, b objectstore.Object) int { return a.Modified.Compare(b.Modified) }) {
		switch {
		case slices.Contains(k.written, o.Name):
		case now.Sub(o.Modified).Abs() < lapse && o.Size != int64(len(released)) && !k.holderIsDead(o.Name):
			rival = o.Name
		default:
			void = append(void, o.Name)
		}
	}
	return rival, void
}

// holderIsDead reports whether a lock belongs to a process on this machine that has exited. A killed command can then
// be repeated at once.
func (k *Lock) holderIsDead(name string) bool {
	parts := lockName.FindStringSubmatch(name)
	if parts[1] != k.machine {
		return false
	}
	pid, err := strconv.Atoi(parts[2])
	return err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

// machineID identifies the processes that share a pid namespace. It is random if /proc does not provide that information.
func machineID() string {
	boot, bootErr := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if bootErr != nil || err != nil {
		return fmt.Sprintf("%016x", rand.Uint64())
	}
	sum := sha256.Sum256(append(boot, namespace...))
	return fmt.Sprintf("%x", sum[:8])
}

// keepRenewing renews the lock until it lapses or ctx ends.
func (k *Lock) keepRenewing(ctx context.Context) error {
	for sleep.For(ctx, lockRenewal) {
		began := time.Now()
		failed := k.write(ctx)
		if err := k.Check(); err != nil {
			return errors.Join(err, failed)
		}
		if failed == nil {
			k.renewed.Store(&began)
		}
	}
	return nil
}

// Check returns ErrLockLapsed if the last renewal is too old. It also reads the wall clock, because the monotonic clock
// stops while a machine is suspended.
func (k *Lock) Check() error {
	if k.unwritten {
		return nil
	}
	renewed := *k.renewed.Load()
	if max(time.Since(renewed), time.Since(renewed.Round(0))) > lockHeld {
		return ErrLockLapsed
	}
	return nil
}
