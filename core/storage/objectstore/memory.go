package objectstore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"
)

// Memory is a Store for tests. Its zero value is empty and ready to use.
type Memory struct {
	mu      sync.Mutex
	objects map[string]memoryObject
}

type memoryObject struct {
	data     []byte // immutable
	modified time.Time
}

// Put implements Store. It replaces an existing object, which lets a test damage one.
func (m *Memory) Put(ctx context.Context, name string, body io.Reader) error {
	data, err := io.ReadAll(body)
	if err := cmp.Or(CheckName(name), err, ctx.Err()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.objects == nil {
		m.objects = map[string]memoryObject{}
	}
	m.objects[name] = memoryObject{data, time.Now()}
	return nil
}

// ReadAt implements Store.
func (m *Memory) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	m.mu.Lock()
	o, ok := m.objects[name]
	m.mu.Unlock()
	err := cmp.Or(CheckName(name), ctx.Err())
	switch {
	case err != nil:
	case !ok:
		err = ErrNotFound
	case offset < 0 || offset > int64(len(o.data)-len(p)):
		err = io.ErrUnexpectedEOF
	default:
		copy(p, o.data[offset:])
		return nil
	}
	return fmt.Errorf("read %s: %w", name, err)
}

// List implements Store. It sorts the objects by name, so that a simulation can be repeated.
func (m *Memory) List(ctx context.Context, folder string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := cmp.Or(CheckFolder(folder), ctx.Err()); err != nil {
			yield(Object{}, err)
			return
		}
		for _, o := range m.Objects(folder) {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// Objects returns the objects below a folder, sorted by name.
func (m *Memory) Objects(folder string) (list []Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, o := range m.objects {
		if strings.HasPrefix(name, folder) {
			list = append(list, Object{Name: name, Size: int64(len(o.data)), Modified: o.modified})
		}
	}
	slices.SortFunc(list, func(a, b Object) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Delete implements Store.
func (m *Memory) Delete(ctx context.Context, name string) error {
	if err := cmp.Or(CheckName(name), ctx.Err()); err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
	return nil
}

// AbortUploads implements Store. An unfinished Put leaves nothing in memory.
func (m *Memory) AbortUploads(ctx context.Context, folder string, _ time.Time) error {
	return cmp.Or(CheckFolder(folder), ctx.Err())
}
