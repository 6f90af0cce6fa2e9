package main

import (
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
)

// distinctValues is large enough that no codec sees a value twice.
const distinctValues = 16_000

func randomValues(size int) func() [][]byte {
	return sync.OnceValue(func() [][]byte {
		all := make([]byte, distinctValues*size)
		cryptorand.Read(all)
		return slices.Collect(slices.Chunk(all, size))
	})
}

// jsonEvents returns a web shop's events, of recordBytes each.
var jsonEvents = sync.OnceValue(func() (events [][]byte) {
	random := rand.New(rand.NewPCG(1, 2))
	for n := range distinctValues {
		events = append(events, jsonEvent(random, n))
	}
	return events
})

func jsonEvent(r *rand.Rand, n int) []byte {
	oneOf := func(words string) string {
		all := strings.Fields(words)
		return all[r.IntN(len(all))]
	}
	const goods = "books garden kitchen music office outdoor shoes sports tools toys"
	b := fmt.Appendf(nil, `{"id":"%016x%016x","time":%d,"type":%q,"user":{"id":%d,"session":"%016x","country":%q,"address":"10.%d.%d.%d"},`+
		`"agent":"Mozilla/5.0 (%s) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/%d.0.0.0","items":[`,
		r.Uint64(), r.Uint64(), 1_800_000_000_000+7*int64(n), oneOf("view search add_to_cart checkout payment refund"), r.IntN(1e6), r.Uint64(),
		oneOf("US DE FR GB IN BR JP"), r.IntN(256), r.IntN(256), r.IntN(256), oneOf("Windows Macintosh Linux Android iPhone"), 120+r.IntN(20))
	for len(b) < recordBytes-150 {
		b = fmt.Appendf(b, `{"sku":"SKU-%05d","category":%q,"quantity":%d,"price":%d.99,"currency":"EUR","in_stock":%t},`,
			r.IntN(1e5), oneOf(goods), 1+r.IntN(3), r.IntN(200), r.IntN(10) > 0)
	}
	b = append(b[:len(b)-1], `],"path":"`...)
	for len(b) < recordBytes {
		b = append(b, "/"+oneOf(goods)...)
	}
	return append(b[:recordBytes-2], `"}`...)
}
