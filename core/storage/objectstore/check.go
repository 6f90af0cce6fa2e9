package objectstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// The folders that do not hold records.
const (
	checkFolder = "check/"
	// MarkFolder has the objects that identify a store. Their names are arbitrary.
	MarkFolder = "id/"
)

// ClaimPrefix begins the names of the ownership marks that earlier releases wrote. Marks leaves them out, because they
// may be deleted.
const ClaimPrefix = MarkFolder + "z"

// PartBytes is the most that a store sends in one request.
const PartBytes = 8 << 20

// Check tries each kind of request on a small object of its own, and returns the first failure.
func Check(ctx context.Context, s Store) error {
	content := rand.Text()
	folder := checkFolder + content + "/"
	name := folder + "probe"
	// Some services create a missing bucket on the first write, which would hide a mistyped name.
	if _, err := firstNames(ctx, s, folder); err != nil {
		return err
	}
	if err := s.Put(ctx, name, strings.NewReader(content)); err != nil {
		return err
	}
	err := checkObject(ctx, s, folder, name, content)
	if deleteErr := s.Delete(ctx, name); err == nil {
		err = deleteErr
	}
	return err
}

// CheckLarge uploads an object that takes several parts, and deletes it. A proxy may refuse only those.
func CheckLarge(ctx context.Context, s Store) error {
	name := checkFolder + rand.Text() + "/large"
	if err := s.Put(ctx, name, io.LimitReader(rand.Reader, PartBytes+1)); err != nil {
		return fmt.Errorf("%w; the service and any proxy must accept multipart uploads with requests of %d MiB", err, PartBytes>>20)
	}
	return errors.Join(s.ReadAt(ctx, name, make([]byte, 2), PartBytes-1), s.Delete(ctx, name))
}

// A Hazard is a rule by which a service takes objects away. The zero value means that none is known.
type Hazard struct {
	Description string
	After       time.Duration // the age at which it applies
}

// Threatens reports whether the rule applies within a retention in milliseconds, which is unlimited if it is negative.
func (h Hazard) Threatens(retentionMillis int64) bool {
	return h != Hazard{} && (retentionMillis < 0 || retentionMillis > h.After.Milliseconds())
}

// An Inspector is a Store that can examine its own configuration.
type Inspector interface {
	// Hazard returns the rule that applies first. known is false if there is no answer at present.
	Hazard(context.Context) (_ Hazard, known bool)
}

// HazardOf is Inspector.Hazard for any store.
func HazardOf(ctx context.Context, s Store) (_ Hazard, known bool) {
	if i, ok := s.(Inspector); ok {
		return i.Hazard(ctx)
	}
	return Hazard{}, true
}

// HazardIn is like HazardOf, for the objects in some folders instead of the chunks of tiered topics.
func HazardIn(ctx context.Context, s Store, folders ...string) (_ Hazard, known bool) {
	if i, ok := s.(interface {
		HazardIn(context.Context, []string) (Hazard, bool)
	}); ok {
		return i.HazardIn(ctx, folders)
	}
	return Hazard{}, true
}

func checkObject(ctx context.Context, s Store, folder, name, content string) error {
	got := make([]byte, len(content)-2)
	if err := s.ReadAt(ctx, name, got, 1); err != nil {
		return err
	}
	if string(got) != content[1:len(content)-1] {
		return fmt.Errorf("read %s: the store returned other bytes than were written", name)
	}
	listed, err := firstNames(ctx, s, folder)
	if err != nil {
		return err
	}
	if !slices.Contains(listed, name) {
		return errors.New("the store does not list an object that was just written; use one with consistent listings")
	}
	return s.AbortUploads(ctx, folder, time.Time{})
}

const markNote = "Quorate's brokers compare the name of this object to tell whether they use the same store.\n"

// Marks returns the names of the objects that identify a store, and creates one if there is none. Brokers that start
// together may each create one, but any two that use the same store have a mark in common.
func Marks(ctx context.Context, s Store) ([]string, error) {
	if marks, err := firstNames(ctx, s, MarkFolder); err != nil || len(marks) > 0 {
		return marks, err
	}
	if err := s.Put(ctx, MarkFolder+rand.Text(), strings.NewReader(markNote)); err != nil {
		return nil, err
	}
	return firstNames(ctx, s, MarkFolder)
}

// firstNames lists a folder that should be almost empty, without the claims.
func firstNames(ctx context.Context, s Store, folder string) (names []string, _ error) {
	const limit = 256
	for o, err := range s.List(ctx, folder) {
		if err != nil {
			return nil, err
		}
		if strings.HasPrefix(o.Name, ClaimPrefix) {
			continue
		}
		if names = append(names, o.Name); len(names) == limit {
			break
		}
	}
	return names, nil
}
