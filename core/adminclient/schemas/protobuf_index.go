package schemas

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// protobufSchema finds the message that a record holds. A record names it by indexes, on which serializers disagree:
//
//   - Confluent's for Python, Go and .NET count the entry types of maps among the nested messages.
//   - Confluent's for JavaScript does not, and that for Java only if the text spells them out.
//   - With use.deprecated.format, that for .NET and older ones for Python write the indexes without zigzag encoding.
//   - KafkaJS writes none.
//
// Neither the record nor the registry names the serializer, so the fields decide.
type protobufSchema struct {
	file  protoreflect.FileDescriptor
	files *protoregistry.Files // with its imports
	// listsEntries is set if the schema has the entry types in their original places, and not only map<K, V>.
	listsEntries bool
}

const (
	countedDifferently = "serializers count the messages after a map differently"
	notIndexed         = "the record does not say which message it is"
)

func (s *protobufSchema) write(out *text, f frame) {
	path, payload, indexed := f.message()
	best := text{err: errors.New("it does not say which message it is")}
	if indexed {
		best = s.choose(out, s.candidates(out, path), payload, countedDifferently)
	}
	if best.err != nil && !errors.Is(best.err, errLimit) && (!f.inHeader || !indexed) {
		if other := s.withOtherFraming(out, f); other.fits() {
			best = other
		}
	}
	best.tried = out.tried - best.cost
	*out = best
}

// withOtherFraming reads a record whose indexes are unsigned or absent.
func (s *protobufSchema) withOtherFraming(out *text, f frame) text {
	if path, payload, ok := readPath(f.payload, unsignedVarint); ok && !f.inHeader {
		if read := s.choose(out, s.candidates(out, path), payload, countedDifferently); read.fits() {
			return read
		}
	}
	var all []protoreflect.MessageDescriptor
	for i := range min(s.file.Messages().Len(), maxCandidates) {
		all = append(all, s.file.Messages().Get(i))
	}
	return s.choose(out, all, f.payload, notIndexed)
}

// candidates returns the messages that a path may stand for, the most likely first.
func (s *protobufSchema) candidates(out *text, path []int) []protoreflect.MessageDescriptor {
	if path[0] >= s.file.Messages().Len() {
		return nil
	}
	found := []protoreflect.MessageDescriptor{s.file.Messages().Get(path[0])}
	for _, index := range path[1:] {
		var inner []protoreflect.MessageDescriptor
		for _, outer := range found {
			out.tried += outer.Messages().Len()
			inner = append(inner, s.nestedAt(outer.Messages(), index)...)
		}
		found = inner[:min(len(inner), maxCandidates)]
	}
	return found
}

// nestedAt never returns the entry of a map, which no serializer writes by itself.
func (s *protobufSchema) nestedAt(among protoreflect.MessageDescriptors, index int) (found []protoreflect.MessageDescriptor) {
	withoutEntries := 0
	for withEntries := range among.Len() {
		m := among.Get(withEntries)
		if m.IsMapEntry() {
			continue
		}
		// A registry prints the fields before the messages, so any of these maps may have followed m in the writer's file.
		between := !s.listsEntries && withoutEntries < index && index < withEntries
		if index == withEntries || index == withoutEntries || between {
			found = append(found, m)
		}
		withoutEntries++
	}
	if !s.listsEntries {
		slices.Reverse(found)
	}
	return found
}

// choose reads a payload as each candidate, and returns the first of the readings that fit best. Its doubt names the
// others, and gives why as the reason. The work is added to out.tried.
func (s *protobufSchema) choose(out *text, candidates []protoreflect.MessageDescriptor, payload []byte, why string) text {
	best := text{err: errors.New("the schema has no such message")}
	var names []string
	for i, kind := range candidates {
		read := text{files: s.files}
		if out.tried > maxTried {
			return text{err: errCost}
		}
		if m := read.unmarshal(kind, payload, 0); m != nil {
			read.message(m, 0)
		}
		out.tried += len(payload) + len(read.b) + read.cost
		err := read.finish()
		switch name := string(kind.FullName()); {
		case errors.Is(err, errLimit): // it may be the right one
			return read
		case i > 0 && best.err == nil && !best.fits() && !best.wrongTypes && read.fits(): // a newer class may have written the likelier one
			best, names = read, append([]string{name}, names...)
		case i == 0, err == nil && best.err != nil, read.fits() && !best.fits():
			best, names = read, []string{name}
		case err == nil && read.fits() == best.fits() && !bytes.Equal(read.b, best.b):
			names = append(names, name)
		}
	}
	if len(names) > 1 {
		best.doubt = fmt.Sprintf("it is shown as %.200s, but may be %.400s: %s", names[0], strings.Join(names[1:], " or "), why)
	}
	return best
}
