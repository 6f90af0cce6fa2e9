// Package switches holds the functions that replace the operators of a mutated package.
// This file is copied into that package, so all its names carry a prefix.
//
// Each function takes the id of a mutant and behaves like the original operator unless
// that mutant is active. An ordering comparison has two mutants: id negates it, and id+1 moves its
// boundary.
//
//nolint:unused // The callers are generated.
package switches

import (
	mutateCmp "cmp"
	mutateOS "os"
	mutateStrconv "strconv"
	mutateAtomic "sync/atomic"
)

// mutateCount is replaced with the number of mutants. Their ids start at 1.
const mutateCount = 0

var (
	mutateActive, _ = mutateStrconv.Atoi(mutateOS.Getenv("MUTATE_ACTIVE")) // 0 if unset
	mutateTrace     = mutateOS.Getenv("MUTATE_TRACE")
	mutateTraced    [mutateCount + 1]mutateAtomic.Bool
)

type mutateInteger interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~uintptr
}

type mutateNumber interface {
	mutateInteger | ~float32 | ~float64 | ~complex64 | ~complex128
}

// mutateOn reports whether the mutant is active. It is called only when the mutant would change a
// value, and the trace records these calls.
func mutateOn(id int) bool {
	if mutateTrace != "" {
		mutateRecord(id)
	}
	return id == mutateActive
}

func mutateRecord(id int) {
	if mutateTraced[id].Load() || mutateTraced[id].Swap(true) {
		return
	}
	f, err := mutateOS.OpenFile(mutateTrace, mutateOS.O_WRONLY|mutateOS.O_APPEND, 0)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	if _, err := f.WriteString(mutateStrconv.Itoa(id) + "\n"); err != nil {
		panic(err)
	}
}

func mutateOrder(id int, result, equal bool) bool {
	return result != (mutateOn(id) || equal && mutateOn(id+1))
}

func mutateLss[T mutateCmp.Ordered](id int, a, b T) bool { return mutateOrder(id, a < b, a == b) }
func mutateLeq[T mutateCmp.Ordered](id int, a, b T) bool { return mutateOrder(id, a <= b, a == b) }
func mutateGtr[T mutateCmp.Ordered](id int, a, b T) bool { return mutateOrder(id, a > b, a == b) }
func mutateGeq[T mutateCmp.Ordered](id int, a, b T) bool { return mutateOrder(id, a >= b, a == b) }

func mutatePick[T mutateNumber](id int, original, mutated T) T {
	if original != mutated && mutateOn(id) {
		return mutated
	}
	return original
}

func mutateNeg[T mutateNumber](id int, a T) T     { return mutatePick(id, -a, a) }
func mutateAdd[T mutateNumber](id int, a, b T) T  { return mutatePick(id, a+b, a-b) }
func mutateSub[T mutateNumber](id int, a, b T) T  { return mutatePick(id, a-b, a+b) }
func mutateQuo[T mutateNumber](id int, a, b T) T  { return mutatePick(id, a/b, a*b) }
func mutateRem[T mutateInteger](id int, a, b T) T { return mutatePick(id, a%b, a*b) }

func mutateMul[T mutateNumber](id int, a, b T) T {
	// Only the active mutant may divide by zero.
	if (b == 0 || a*b != a/b) && mutateOn(id) {
		return a / b
	}
	return a * b
}
