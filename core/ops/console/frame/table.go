package frame

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
)

const rowsPerPage = 50

// Column is a column of a table.
type Column[Row any] struct {
	Title   string
	Key     string             // names the column in an address
	Compare func(a, b Row) int // nil if the table cannot be sorted by it
	Numeric bool               // aligned right, and sorted largest first
	Class   string
}

// By returns a Column.Compare that compares a field.
func By[Row any, V cmp.Ordered](field func(Row) V) func(a, b Row) int {
	return func(a, b Row) int { return cmp.Compare(field(a), field(b)) }
}

// TableSpec describes a table.
type TableSpec[Row any] struct {
	Noun    string           // what a row is, in the singular
	Text    func(Row) string // what the filter searches; nil for no filter
	Sort    string           // the key of the default order; a leading - reverses it
	Prefix  string           // of the parameters q, sort and page, for a page with several tables
	Columns []Column[Row]
	// Only returns the name that the parameter only must equal, for links to the rows of one thing. It may be nil.
	Only func(Row) string
	// From names the parts that the rows come from, as for Request.Missing. If one is missing, there may be more rows.
	From []string
	// Stacked lays out each row as a block on a phone, for a table whose main columns would not fit side by side.
	Stacked bool
}

// Table is one page of filtered and sorted rows, for the templates "filter", "table" and "end-table".
type Table[Row any] struct {
	Rows           []Row
	Total, Matched int  // before and after the filter
	Incomplete     bool // not every source of rows could be asked
	Stacked        bool

	Noun           string
	Head           []Heading
	Filter         Filter
	First, Last    int    // the numbers of the rows shown, from 1
	Previous, Next string // URLs, if there is such a page
}

// Heading is the head of a column.
type Heading struct {
	Title, Class string
	URL          string // sorts by the column; empty if that is not possible
	Order        string // ascending or descending, if the table is sorted by the column
}

// Filter is the form above a table.
type Filter struct {
	Name, Value   string // of its field
	Action, Clear string // URLs
	Keep          url.Values
	Only          string // the name that the rows are limited to, or empty
}

// onlyParameter limits a table to the rows with an exact name. A filter would also match longer names.
const onlyParameter = "only"

// Only returns the address of a page whose table shows only the rows with this name; see TableSpec.Only.
func Only(address, name string) string { return Query(address, onlyParameter, Segment(name)) }

// Empty returns the data of the template "empty" for a table without rows. It claims that there are none only if every
// source has answered.
func (t Table[Row]) Empty(title, help string, command ...string) map[string]string {
	if t.Incomplete {
		return emptyState("Could not ask for the "+t.Noun+"s", "There may be some. The notice above says what did not answer.")
	}
	return emptyState(title, help, command...)
}

// NewTable returns the rows that the request's parameters ask for. Rows that compare equal keep their order.
func NewTable[Row any](r *Request, rows []Row, spec TableSpec[Row]) Table[Row] {
	q, sort, page := spec.Prefix+"q", spec.Prefix+"sort", spec.Prefix+"page"
	t := Table[Row]{Total: len(rows), Noun: spec.Noun, Incomplete: r.Lacks(spec.From...), Stacked: spec.Stacked}
	t.Filter = Filter{Name: q, Value: r.Value(q), Action: r.path(), Clear: r.Self(q, "", page, "", onlyParameter, ""), Keep: r.HTTP.URL.Query()}
	for _, name := range []string{q, page, noticeParameter} {
		t.Filter.Keep.Del(name)
	}
	rows = spec.matching(rows, t.Filter.Value)
	if only := r.Value(onlyParameter); only != "" && spec.Only != nil {
		t.Filter.Only = ParseSegment(only)
		rows = slices.DeleteFunc(rows, func(row Row) bool { return spec.Only(row) != t.Filter.Only })
	}

	order := r.Value(sort)
	if !slices.ContainsFunc(spec.Columns, func(c Column[Row]) bool { return c.sorts(order) }) {
		order = spec.Sort
	}
	for _, c := range spec.Columns {
		t.Head = append(t.Head, c.heading(order, func(next string) string { return r.Self(sort, next, page, "") }))
		switch {
		case !c.sorts(order):
		case order == c.Key:
			slices.SortStableFunc(rows, c.Compare)
		default:
			slices.SortStableFunc(rows, func(a, b Row) int { return c.Compare(b, a) })
		}
	}

	pages := max(1, (len(rows)+rowsPerPage-1)/rowsPerPage)
	n, _ := strconv.Atoi(r.Value(page)) // anything else means the first page
	n = min(max(n, 1), pages)
	t.Matched, t.First, t.Last = len(rows), (n-1)*rowsPerPage+1, min(n*rowsPerPage, len(rows))
	t.Rows = rows[t.First-1 : t.Last]
	if n > 1 {
		t.Previous = r.Self(page, n-1)
	}
	if n < pages {
		t.Next = r.Self(page, n+1)
	}
	return t
}

// matching returns a copy of the rows whose text has every word of the filter, in any case.
func (spec TableSpec[Row]) matching(rows []Row, filter string) []Row {
	rows, words := slices.Clone(rows), strings.Fields(asRead(strings.Join(strings.Fields(filter), " ")))
	if spec.Text == nil || len(words) == 0 {
		return rows
	}
	return slices.DeleteFunc(rows, func(row Row) bool {
		text := asRead(spec.Text(row))
		return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	})
}

// asRead returns the same string for texts that a person reads as the same on a page.
func asRead(text string) string { return strings.ToLower(norm.NFC.String(Visible(text))) }

func (c Column[Row]) sorts(order string) bool {
	return c.Compare != nil && c.Key == strings.TrimPrefix(order, "-")
}

func (c Column[Row]) heading(order string, sorted func(order string) string) Heading {
	h := Heading{Title: c.Title, Class: c.Class}
	if c.Numeric {
		h.Class = strings.TrimSpace(h.Class + " num")
	}
	switch {
	case c.Compare == nil:
	case order == c.Key:
		h.Order, h.URL = "ascending", sorted("-"+c.Key)
	case c.sorts(order):
		h.Order, h.URL = "descending", sorted(c.Key)
	case c.Numeric:
		h.URL = sorted("-" + c.Key)
	default:
		h.URL = sorted(c.Key)
	}
	return h
}
