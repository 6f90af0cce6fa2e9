package directbuffer

import (
	"bytes"
	"runtime"
	"sync"
	"testing"
)

func TestPoolLendsEachBufferOnce(t *testing.T) {
	var p Pool
	var all [][]byte
	for i := range maxPages * perPage {
		b := p.Get()
		all = append(all, b)
		if len(b) != 0 || cap(b) != BufferSize || address(b) != address(all[0])&^(pageSize-1)+uintptr(i*BufferSize) {
			t.Fatalf("buffer %d has length %d and capacity %d at %p; the first is at %p", i, len(b), cap(b), b, all[0])
		}
	}
	if p.Get() != nil || p.Lent() != len(all) {
		t.Fatalf("lent %d buffers, want %d", p.Lent(), len(all))
	}
	if !p.Put(all[9]) || !p.Put(all[100][:5]) {
		t.Fatal("the pool refused its own buffers")
	}
	if b := p.Get(); address(b) != address(all[9]) {
		t.Errorf("got %p, want the lowest free buffer, %p", b, all[9])
	}
}

func TestPutRefusesOtherMemory(t *testing.T) {
	var a, b, unused Pool
	fromA, fromB := a.Get(), b.Get()
	if a.Put(fromB) || b.Put(fromA) || unused.Put(fromA) || a.Put(make([]byte, BufferSize)) || a.Put(nil) {
		t.Error("a pool took a buffer that it had not lent")
	}
}

func TestSecondPutPanics(t *testing.T) {
	var p Pool
	b := p.Get()
	p.Put(b)
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	p.Put(b)
}

func TestTrimFreesOnlyIdlePages(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux zeroes a freed page at once")
	}
	var p Pool
	var all [][]byte
	for range 2 * perPage {
		all = append(all, append(p.Get(), 1))
	}
	held, idle := all[perPage], all[0]
	for i, b := range all {
		if i != perPage {
			p.Put(b)
		}
	}
	for i, want := range []byte{1, 0} { // a freed page reads as zeros
		p.Trim()
		if held[0] != 1 || idle[0] != want {
			t.Errorf("after %d calls, the held buffer has %d and the idle one %d, want 1 and %d", i+1, held[0], idle[0], want)
		}
	}
}

func TestBuffersKeepTheirContentsUnderConcurrentUse(t *testing.T) {
	var p Pool
	var wg sync.WaitGroup
	for id := range byte(2 * perPage) {
		want := bytes.Repeat([]byte{id + 1}, BufferSize)
		wg.Go(func() {
			for range 20 {
				b := append(p.Get(), want...)
				p.Trim()
				if !bytes.Equal(b, want) || !p.Put(b) {
					t.Error("a buffer was changed or refused")
				}
			}
		})
	}
	wg.Wait()
}

func TestPagesAndBuffersDoNotOverlap(t *testing.T) {
	var p Pool
	first, page := p.Get(), p.GetPage()
	if len(page) != 0 || cap(page) != pageSize || address(page) != address(first)+pageSize || p.Lent() != 1+perPage {
		t.Fatalf("got a page of %d bytes at %p after a buffer at %p; %d buffers are lent", cap(page), page, first, p.Lent())
	}
	for b := p.Get(); b != nil; b = p.Get() {
		if address(b)-address(page) < pageSize {
			t.Fatalf("the buffer at %p is in the page at %p", b, page)
		}
	}
	if p.GetPage() != nil || p.Put(make([]byte, pageSize)) || !p.Put(page) || address(p.GetPage()) != address(page) {
		t.Error("a full pool must lend exactly the page that was returned")
	}
}
