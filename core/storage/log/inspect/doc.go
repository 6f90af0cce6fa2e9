// Package inspect prints and verifies partition logs and the commit log for `quorate log dump`. It
// only reads, so it can run alongside a live broker, although a write in progress then looks like damage.
package inspect
