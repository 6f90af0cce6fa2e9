package stored

import (
	"slices"
	"sync"
	"time"
)

// The limits of a log's cache. The newest chunk stays even if it is larger.
const (
	cacheChunks = 16
	cacheBytes  = 12 << 20
)

// cache holds recently used chunks, because a host reads a chunk in several batches. Its methods may be called concurrently.
type cache struct {
	mu    sync.Mutex
	items []cached // the least recently used first
}

type cached struct {
	id      blobID
	content chunkContent
	bytes   int
	used    time.Time
}

func (c *cache) get(id blobID) (chunkContent, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.IndexFunc(c.items, func(item cached) bool { return item.id == id })
	if at < 0 {
		return chunkContent{}, false
	}
	item := c.items[at]
	item.used = time.Now()
	c.items = append(slices.Delete(c.items, at, at+1), item)
	return item.content, true
}

func (c *cache) add(id blobID, content chunkContent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.items = append(c.items, cached{id: id, content: content, bytes: entriesBytes(content.entries), used: time.Now()})
	total := 0
	for _, item := range c.items {
		total += item.bytes
	}
	for len(c.items) > cacheChunks || (len(c.items) > 1 && total > cacheBytes) {
		total -= c.items[0].bytes
		c.items = slices.Delete(c.items, 0, 1)
	}
}

// expire drops the chunks that have not been used for age, so that an idle log takes no memory.
func (c *cache) expire(age time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.items = slices.DeleteFunc(c.items, func(item cached) bool { return time.Since(item.used) > age })
}
