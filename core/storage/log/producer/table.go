package producer

import (
	"cmp"
	"slices"
)

// table holds producers in the order of their ids. Most partitions have one or two, for which a map would take
// more memory than they do. New ids are usually the highest, so an insertion moves little.
type table []*entry

func (t table) search(id int64) (at int, found bool) {
	return slices.BinarySearchFunc(t, id, func(p *entry, id int64) int { return cmp.Compare(p.id, id) })
}

// get returns a producer, or nil.
func (t table) get(id int64) *entry {
	if at, found := t.search(id); found {
		return t[at]
	}
	return nil
}

// add inserts a producer that the table does not have.
func (t *table) add(p *entry) {
	at, _ := t.search(p.id)
	*t = slices.Insert(*t, at, p)
}
