package location

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// A holder that cannot renew its lock stops after lockHeld, well before other commands may break the lock at lockLapsed.
const (
	lockRenewal  = 5 * time.Second
	lockHeld     = 40 * time.Second
	lockLapsed   = 60 * time.Second
	lockPatience = lockLapsed + 2*lockRenewal
)

// lockName captures the machine and the process.
var lockName = regexp.MustCompile(`^` + lockFolder + `([0-9a-f]{16})-([1-9]\d{0,8})-[0-9a-f]{16}$`)

// ErrLockLapsed is returned once another command may have taken the location.
var ErrLockLapsed = errors.New("the lock on the location has lapsed, because this command was suspended or could not write there; repeat it")

// Lock keeps other commands from changing a location. Stores have no conditional writes, so each command writes its own
// lock, and proceeds only if it then finds no other.
type Lock struct {
	at            *Location
	machine, name string
	renewed       atomic.Pointer[time.Time] // when the last successful write began
}

// Locked runs f while holding the lock, and cancels f if the lock lapses. If another command has the lock, Locked calls
// waiting and retries, for long enough that a dead command's lock would lapse.
func (l *Location) Locked(ctx context.Context, waiting func(error), f func(context.Context, *Lock) error) (err error) {
	lock := &Lock{at: l, machine: machineID()}
	lock.name = fmt.Sprintf("%s%s-%d-%016x", lockFolder, lock.machine, os.Getpid(), rand.Uint64())
	defer func() { err = cmp.Or(err, l.delete(context.WithoutCancel(ctx), lock.name)) }()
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

func (k *Lock) acquire(ctx context.Context, waiting func(error)) error {
	for began := time.Now(); ; {
		k.renewed.Store(new(time.Now()))
		if err := k.write(ctx); err != nil {
			return err
		}
		rival, err := k.findRival(ctx)
		if err != nil || rival == "" {
			return err
		}
		busy := fmt.Errorf("another create or prune holds %s; the lock of a dead command lapses after %v", rival, lockLapsed)
		if err := k.at.delete(ctx, k.name); err != nil || time.Since(began) > lockPatience {
			return cmp.Or(err, busy)
		}
		waiting(busy)
		sleep.For(ctx, time.Second/4+rand.N(time.Second)) // random, so that two waiters do not keep colliding
	}
}

func (k *Lock) write(ctx context.Context) error {
	return k.at.put(ctx, k.name, []byte(time.Now().UTC().Format(time.RFC3339Nano)+"\n"))
}

// findRival returns the name of another command's valid lock, or "". It deletes the lapsed locks that it meets. All times
// come from the store's clock.
func (k *Lock) findRival(ctx context.Context) (string, error) {
	all, err := k.at.list(ctx, lockFolder, lockName)
	own, listed := all[k.name]
	if !listed {
		return "", cmp.Or(err, errors.New("the store does not list an object that was just written; use one with consistent listings"))
	}
	delete(all, k.name)
	for name, o := range all {
		if own.Modified.Sub(o.Modified).Abs() < lockLapsed && !k.holderIsDead(name) {
			return name, nil
		}
		if err := k.at.delete(ctx, name); err != nil {
			return "", err
		}
	}
	return "", nil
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
	renewed := *k.renewed.Load()
	if max(time.Since(renewed), time.Since(renewed.Round(0))) > lockHeld {
		return ErrLockLapsed
	}
	return nil
}
