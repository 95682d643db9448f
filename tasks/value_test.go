package tasks_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"

	. "github.com/scagent/scagent/tasks"
)

// Types that encode themselves.
type (
	money struct { // by MarshalText
		cents    int64
		currency string
	}
	point  struct{ x, y float64 } // by MarshalJSON, of the pointer
	level  int                    // by MarshalText, which Pack does not need
	figure interface{ Area() float64 }
)

func (m money) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%d %s", m.cents, m.currency), nil
}
func (m *money) UnmarshalText(b []byte) error {
	if len(b) > 0 && b[len(b)-1] == ' ' {
		_, err := fmt.Sscanf(string(b), "%d", &m.cents)
		return err
	}
	_, err := fmt.Sscanf(string(b), "%d %s", &m.cents, &m.currency)
	return err
}

func (p *point) MarshalJSON() ([]byte, error) { return json.Marshal([2]float64{p.x, p.y}) }
func (p *point) UnmarshalJSON(b []byte) error {
	var xy [2]float64
	err := json.Unmarshal(b, &xy)
	p.x, p.y = xy[0], xy[1]
	return err
}

func (l level) MarshalText() ([]byte, error)  { return []byte("level"), nil }
func (l *level) UnmarshalText(b []byte) error { return errors.New("UnmarshalText must not be called") }

// pieces are the types from which generate makes others, each with a function that makes a value.
var pieces = []struct {
	t    reflect.Type
	make func(r *rand.Rand) any
}{
	piece(func(r *rand.Rand) int { return int(r.Uint64()) }),
	piece(func(r *rand.Rand) uint64 { return r.Uint64() }),
	piece(func(r *rand.Rand) int8 { return int8(r.Uint32()) }),
	piece(func(r *rand.Rand) float64 {
		return [...]float64{r.NormFloat64(), math.Inf(1), 0, math.MaxFloat64}[r.IntN(4)]
	}),
	piece(func(r *rand.Rand) bool { return r.IntN(2) == 0 }),
	piece(func(r *rand.Rand) string { return strings.Repeat("ü\x00", r.IntN(40)) }),
	piece(func(r *rand.Rand) []byte { return make([]byte, r.IntN(300)) }),
	piece(func(r *rand.Rand) time.Time { return time.Unix(r.Int64N(1<<34), r.Int64N(1e9)).UTC() }),
	piece(func(r *rand.Rand) time.Duration { return time.Duration(r.Int64()) }),
	piece(func(r *rand.Rand) level { return level(r.IntN(9)) }),
	piece(func(r *rand.Rand) money { return money{r.Int64(), [...]string{"", "EUR"}[r.IntN(2)]} }),
	piece(func(r *rand.Rand) *money { return [...]*money{nil, {r.Int64(), "CHF"}}[r.IntN(2)] }),
	piece(func(r *rand.Rand) point { return point{r.Float64(), r.Float64()} }),
	piece(func(r *rand.Rand) *big.Int { return new(big.Int).Lsh(big.NewInt(r.Int64()+1), uint(r.IntN(300))) }),
	piece(func(r *rand.Rand) big.Int { return *big.NewInt(r.Int64() + 1) }),
	piece(func(r *rand.Rand) *big.Rat { return big.NewRat(r.Int64(), r.Int64()+1) }),
	piece(func(r *rand.Rand) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(r.Uint32())}) }),
	piece(func(r *rand.Rand) *url.URL { return &url.URL{Scheme: "https", Host: "example.org", Path: "/x"} }),
	piece(func(r *rand.Rand) json.RawMessage { return json.RawMessage(`{"a":1}`) }),
	piece(func(r *rand.Rand) *durationpb.Duration { return &durationpb.Duration{Seconds: r.Int64N(1e9), Nanos: 5} }),
	piece(func(r *rand.Rand) *structpb.Value { return structpb.NewStringValue("one of several") }),
	piece(func(r *rand.Rand) any {
		return [...]any{nil, "text", int64(r.IntN(99)), true, []any{1.5}, map[string]any{"a": nil}}[r.IntN(6)]
	}),
}

func piece[T any](f func(*rand.Rand) T) struct {
	t    reflect.Type
	make func(*rand.Rand) any
} {
	return struct {
		t    reflect.Type
		make func(*rand.Rand) any
	}{reflect.TypeFor[T](), func(r *rand.Rand) any { return f(r) }}
}

// generate returns a random type made from pieces, and a function that makes values of it.
func generate(r *rand.Rand, depth int) (reflect.Type, func() reflect.Value) {
	part := func() (reflect.Type, func() reflect.Value) { return generate(r, depth-1) }
	kind := r.IntN(8)
	if depth == 0 {
		kind = 7
	}
	switch kind {
	case 0:
		t, make := part()
		return reflect.SliceOf(t), func() reflect.Value {
			s := reflect.MakeSlice(reflect.SliceOf(t), 0, 3)
			for range r.IntN(4) {
				s = reflect.Append(s, make())
			}
			return s
		}
	case 1:
		t, make := part()
		if r.IntN(4) == 0 {
			return reflect.MapOf(reflect.TypeFor[int](), t), func() reflect.Value {
				m := reflect.MakeMap(reflect.MapOf(reflect.TypeFor[int](), t))
				for i := range r.IntN(4) {
					m.SetMapIndex(reflect.ValueOf(-i), make())
				}
				return m
			}
		}
		return reflect.MapOf(reflect.TypeFor[string](), t), func() reflect.Value {
			m := reflect.MakeMap(reflect.MapOf(reflect.TypeFor[string](), t))
			for i := range r.IntN(20) {
				m.SetMapIndex(reflect.ValueOf(fmt.Sprint(i)), make())
			}
			return m
		}
	case 2, 3, 4, 5:
		fields := make([]reflect.StructField, 1+r.IntN(5))
		values := make([]func() reflect.Value, len(fields))
		for i := range fields {
			fields[i].Name = fmt.Sprintf("F%d", i)
			fields[i].Type, values[i] = part()
			fields[i].Tag = reflect.StructTag([]string{"", `json:"f` + fmt.Sprint(i) + `,omitempty"`}[r.IntN(2)])
			if fields[i].Type.Kind() == reflect.Slice || fields[i].Type.Kind() == reflect.Map {
				fields[i].Tag = "" // omitempty would turn an empty one into nil
			}
		}
		t := reflect.StructOf(fields)
		return t, func() reflect.Value {
			v := reflect.New(t).Elem()
			for i := range values {
				v.Field(i).Set(values[i]())
			}
			return v
		}
	}
	if kind == 6 {
		if t, make := part(); t.Kind() == reflect.Struct {
			return reflect.PointerTo(t), func() reflect.Value {
				p := reflect.New(t)
				p.Elem().Set(make())
				return p
			}
		}
	}
	p := pieces[r.IntN(len(pieces))]
	return p.t, func() reflect.Value {
		v := reflect.New(p.t).Elem()
		if x := p.make(r); x != nil {
			v.Set(reflect.ValueOf(x))
		}
		return v
	}
}

// same is reflect.DeepEqual, except that it compares times and messages of protobuf by their own methods.
func same(a, b reflect.Value) bool {
	if a.IsValid() && a.CanInterface() {
		if m, ok := a.Interface().(proto.Message); ok {
			return proto.Equal(m, b.Interface().(proto.Message))
		}
		if at, ok := a.Interface().(time.Time); ok {
			return at.Equal(b.Interface().(time.Time))
		}
	}
	switch a.Kind() {
	case reflect.Pointer:
		if a.IsNil() || b.IsNil() || a.Type().Elem().Name() != "" {
			break
		}
		return same(a.Elem(), b.Elem())
	case reflect.Slice:
		if a.Len() != b.Len() || a.IsNil() != b.IsNil() {
			return false
		}
		for i := range a.Len() {
			if !same(a.Index(i), b.Index(i)) {
				return false
			}
		}
		return true
	case reflect.Map:
		if a.Len() != b.Len() {
			return false
		}
		for i := a.MapRange(); i.Next(); {
			if v := b.MapIndex(i.Key()); !v.IsValid() || !same(i.Value(), v) {
				return false
			}
		}
		return true
	case reflect.Struct:
		if a.Type().Name() != "" {
			break
		}
		for i := range a.NumField() {
			if !same(a.Field(i), b.Field(i)) {
				return false
			}
		}
		return true
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}

func TestUnpackRestoresPackedValues(t *testing.T) {
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 0))
		typ, make := generate(r, 3)
		for range 3 {
			v := make()
			b, err := Pack(v.Interface())
			if err != nil {
				t.Fatalf("seed %d: Pack(%v) = %v", seed, typ, err)
			}
			got := reflect.New(typ)
			if err := Unpack(b, got.Interface()); err != nil {
				t.Fatalf("seed %d: Unpack into %v: %v", seed, typ, err)
			}
			if !same(v, got.Elem()) {
				t.Fatalf("seed %d: %v\nleft as    %+v\narrived as %+v", seed, typ, v, got.Elem())
			}
		}
	}
}

func TestNilBesideMapsOfStructs(t *testing.T) {
	type item struct {
		List []int
		P    *int
	}
	type value struct {
		Items    map[string]item
		Pointers map[string]*item
		Lists    []map[string]item
		Maps     map[string]map[int]item
		Absent   *map[string]item
	}
	v := value{map[string]item{"a": {}, "b": {List: []int{1}}}, map[string]*item{"x": nil}, []map[string]item{nil, {"k": {}}}, map[string]map[int]item{"n": nil, "m": {3: {}}}, nil}
	b, err := Pack(v)
	if err != nil {
		t.Fatal(err)
	}
	var got value
	if err := Unpack(b, &got); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("%+v came back as %+v, %v", v, got, err)
	}
}

func TestPackedJSONMatchesEncodingJSON(t *testing.T) {
	type Size struct{ W, H int }
	type tagged struct {
		Size
		Skipped func() `json:"-"`
		Name    string `codec:"n" json:"name"`
		Plain   string `codec:"p"`
		Total   money  `json:"total"`
		At      point
		Big     *big.Int
		hidden  int
	}
	v := tagged{Size{1, 2}, nil, "a", "b", money{5, "EUR"}, point{1, 2}, big.NewInt(7), 9}
	b, err := Pack(v)
	if err != nil {
		t.Fatal(err)
	}
	got, err := PackedJSON(b)
	if err != nil {
		t.Fatal(err)
	}
	want, _ := json.Marshal(&v)
	var g, w any
	json.Unmarshal(got, &g)
	json.Unmarshal(want, &w)
	if !reflect.DeepEqual(g, w) {
		t.Errorf("as JSON it is %s, want %s", got, want)
	}
	var back tagged
	if err := Unpack(b, &back); err != nil || back.Name != "a" || back.Plain != "b" {
		t.Errorf("it came back as %+v, %v", back, err)
	}
	older, err := packPlainly(v) // with the names of go-msgpack's tags
	if err != nil {
		t.Fatal(err)
	}
	back = tagged{}
	if err := Unpack(older, &back); err != nil || back.Name != "a" || back.Plain != "b" {
		t.Errorf("the encoding of an older version was decoded as %+v, %v", back, err)
	}
}

func TestPackedJSONConvertsMapKeys(t *testing.T) {
	b, err := Pack(map[string]any{"m": map[int]any{-1: "a", 2: map[bool]int{true: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := PackedJSON(b); err != nil || string(got) != `{"m":{"-1":"a","2":{"true":1}}}` {
		t.Errorf("PackedJSON = %s, %v", got, err)
	}
}

func TestPackErrorNamesField(t *testing.T) {
	type inner struct {
		Owner any
		Err   error
	}
	type outer struct {
		List []inner
		F    func()
		C    complex128 `json:"-"`
		S    figure
		R    *regexp.Regexp
	}
	type bad struct{ P badText }
	for want, v := range map[string]any{
		"outer.List[1].Owner is a big.Int inside an interface":                outer{List: []inner{{}, {Owner: big.NewInt(1)}}},
		"outer.List[0].Err is of type error, and an interface":                outer{List: []inner{{Err: errors.New("x")}}},
		"outer.F is a func(), which can't be sent":                            outer{F: func() {}},
		"bad.P cannot be written: no text":                                    bad{badText{errors.New("no text")}},
		"the value[a].Owner is a tasks_test.secretive, which has no exported": map[string]inner{"a": {Owner: secretive{1}}},
	} {
		if b, err := Pack(v); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Pack = %q, %v; want %q", b, err, want)
		}
	}
	if _, err := Pack(outer{List: []inner{{}}, R: regexp.MustCompile("a+")}); err != nil {
		t.Errorf("Pack of a value with nil interfaces: %v", err)
	}
}

type secretive struct{ n int }

// packPlainly encodes v with go-msgpack alone.
func packPlainly(v any) (b []byte, err error) {
	err = codec.NewEncoderBytes(&b, &codec.MsgpackHandle{WriteExt: true}).Encode(v)
	return b, err
}

type badText struct{ err error }

func (t badText) MarshalText() ([]byte, error) { return nil, t.err }
func (*badText) UnmarshalText([]byte) error    { return nil }

func TestEmptyStructHasMsgpackForm(t *testing.T) {
	want, err := packPlainly(struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	if b, err := Pack(struct{}{}); err != nil || string(b) != string(want) {
		t.Errorf("Pack(struct{}{}) = %x, %v; want %x", b, err, want)
	}
	if err := Unpack(want, &struct{}{}); err != nil {
		t.Error(err)
	}
	if err := Unpack([]byte{1}, &struct{}{}); err == nil {
		t.Error("Unpack decoded a number into an empty struct")
	}
}

func TestUnpackErrorNamesBothTypes(t *testing.T) {
	type deploy struct{ Version string }
	for _, c := range []struct {
		from, into any
		want       string
	}{
		{"hello", new(deploy), "a string does not fit into tasks_test.deploy: "},
		{"hello", new(int), "a string does not fit into int: "},
		{7, new(string), "a number does not fit into string: "},
		{deploy{"1.2"}, new(string), "an object does not fit into string: "},
		{[]int{1}, new(int), "a list does not fit into int: "},
		{true, new(deploy), "a boolean does not fit into tasks_test.deploy: "},
	} {
		b, err := Pack(c.from)
		if err != nil {
			t.Fatal(err)
		}
		if err := Unpack(b, c.into); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%v into %T: %v; want %q", c.from, c.into, err, c.want)
		}
	}
}
