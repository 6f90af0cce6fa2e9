package jsonlines

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/consensus/sdk/options"
)

// option is a setting that a program declares. The numbers of a duration are milliseconds.
type option struct {
	Name        string         `json:"name"`
	Type        string         `json:"type"`
	Description string         `json:"description"`
	Default     jsontext.Value `json:"default"`
	Min         *int64         `json:"min"`
	Max         *int64         `json:"max"`
	Choices     []string       `json:"choices"`
}

// Values holds a pointer to the value of each of a program's options.
type Values map[string]any

// milliseconds is a duration as a program gets it.
type milliseconds time.Duration

// MarshalJSON implements json.Marshaler.
func (m *milliseconds) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, time.Duration(*m).Milliseconds(), 10), nil
}

func checkOptions(all []option) error {
	validName := regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	values := Values{}
	for _, o := range all {
		if !validName.MatchString(o.Name) || values[o.Name] != nil {
			return fmt.Errorf("the option %q needs a name of its own, of small letters, digits and underscores", o.Name)
		}
		if err := o.declare(new(options.Set), values); err != nil {
			return fmt.Errorf("the option %q %w", o.Name, err)
		}
	}
	return nil
}

// settings declares the program's options, which fill values.
func (p *Program) settings(values *Values) *options.Set {
	*values = Values{}
	set := new(options.Set)
	for _, o := range p.hello.Options {
		_ = o.declare(set, *values) // checkOptions has accepted it
	}
	return set
}

func (o option) declare(set *options.Set, values Values) error {
	switch o.Type {
	case "integer":
		value, err := o.number()
		if err != nil {
			return err
		}
		set.Int(&value, o.Name, value, *o.Min, *o.Max, o.Description)
		values[o.Name] = &value
	case "duration":
		n, err := o.number()
		if err != nil {
			return err
		}
		if *o.Min < 0 || *o.Max > math.MaxInt64/int64(time.Millisecond) {
			return errors.New("has a range that no duration can have")
		}
		value := time.Duration(n) * time.Millisecond
		set.Duration(&value, o.Name, value, time.Duration(*o.Min)*time.Millisecond, time.Duration(*o.Max)*time.Millisecond, o.Description)
		values[o.Name] = (*milliseconds)(&value)
	case "boolean":
		var value bool
		if err := cmp.Or(o.has([]string{"default"}, nil), o.readDefault(&value)); err != nil {
			return err
		}
		set.Bool(&value, o.Name, value, o.Description)
		values[o.Name] = &value
	case "string":
		return o.declareString(set, values)
	case "secret":
		var value string
		set.Secret(&value, o.Name, o.Description)
		values[o.Name] = &value
		return o.has(nil, nil)
	default:
		return errors.New("needs one of the types integer, duration, boolean, string and secret")
	}
	return nil
}

func (o option) declareString(set *options.Set, values Values) error {
	var value string
	if err := cmp.Or(o.has([]string{"default"}, []string{"choices"}), o.readDefault(&value)); err != nil {
		return err
	}
	switch {
	case o.Choices == nil:
		set.String(&value, o.Name, value, o.Description)
	case slices.Contains(o.Choices, value):
		set.Choice(&value, o.Name, value, o.Choices, o.Description)
	default:
		return errors.New("has a default that is not among its choices")
	}
	values[o.Name] = &value
	return nil
}

// number returns the default of an option that has a range.
func (o option) number() (n int64, _ error) {
	if err := cmp.Or(o.has([]string{"default", "min", "max"}, nil), o.readDefault(&n)); err != nil {
		return 0, err
	}
	if n < *o.Min || n > *o.Max {
		return 0, errors.New("has a default outside its range")
	}
	return n, nil
}

func (o option) has(required, optional []string) error {
	fields := []field{{"default", isGiven(o.Default)}, {"min", o.Min != nil}, {"max", o.Max != nil}, {"choices", o.Choices != nil}}
	return checkFields(fields, required, optional)
}

func (o option) readDefault(into any) error {
	if decode(o.Default, into) != nil {
		return fmt.Errorf("needs a default that is %s", describe(reflect.TypeOf(into)))
	}
	return nil
}
