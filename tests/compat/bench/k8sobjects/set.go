// Package k8sobjects generates the keys and values that a Kubernetes API server stores for pods, events
// and Leases. A template is encoded once by Kubernetes' own types. A value is a copy of its template, in
// which the fields that differ between objects are overwritten, so it costs a few microseconds.
// Keys and values depend only on the arguments, and are therefore equal in every run.
package k8sobjects

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// protobufMagic precedes every object that an API server stores as Protobuf.
	protobufMagic = "k8s\x00"
	// nameAlphabet is the sorted alphabet of generated names and of pod template hashes.
	nameAlphabet = "2456789bcdfghjklmnpqrstvwxz"

	firstCreation = 1_767_225_600 // 2026-01-01, in seconds since the Unix epoch
	monthSeconds  = 30 * 24 * 3600
)

// Set holds objects of one resource. It is safe for concurrent use.
type Set struct {
	// Prefix is the common prefix of all keys.
	Prefix string

	key        func(object int) string
	templateOf func(object int) *template
}

// Key returns the key of an object. Keys ascend with the object's number.
func (s *Set) Key(object int) string { return s.key(object) }

// Value returns a version of an object. Versions share the fields that an update does not change.
func (s *Set) Value(object int, version int64) []byte {
	t := s.templateOf(object)
	value, d := bytes.Clone(t.encoded), newDraw(object, version)
	for _, f := range t.fields {
		content := f.generate(d)
		for _, offset := range f.offsets {
			copy(value[offset:], content)
		}
	}
	return value
}

// draw is the source from which the fields of one version of one object are generated.
type draw struct {
	object           int
	stable, changing *rand.Rand // Only the second generator depends on the version.
	created, updated int64      // in seconds since the Unix epoch
}

func newDraw(object int, version int64) *draw {
	d := &draw{object: object, stable: rand.New(rand.NewPCG(uint64(object), 0)),
		changing: rand.New(rand.NewPCG(uint64(object), uint64(version)+1))}
	d.created = firstCreation + d.stable.Int64N(monthSeconds)
	d.updated = firstCreation + 2*monthSeconds + d.changing.Int64N(monthSeconds)
	return d
}

// field is a byte string of constant length that differs between objects or between versions.
type field struct {
	generate    func(*draw) []byte
	placeholder []byte // The template is encoded with this content.
	offsets     []int
}

type template struct {
	sample  *draw // It generates the placeholders.
	fields  []field
	encoded []byte
}

func newTemplate(object int) *template { return &template{sample: newDraw(object, -2)} }

// text adds a field, and returns the placeholder that the caller must put into the object.
func (t *template) text(generate func(*draw) []byte) string {
	placeholder := generate(t.sample)
	t.fields = append(t.fields, field{generate: generate, placeholder: placeholder})
	return string(placeholder)
}

// number is like text for an integer, whose varint must have five bytes.
func (t *template) number(generate func(*draw) int64) int64 {
	number, _ := binary.Uvarint([]byte(t.text(func(d *draw) []byte {
		return binary.AppendUvarint(nil, uint64(generate(d)))
	})))
	return int64(number)
}

// afterCreation adds a timestamp that follows the object's creation by a number of seconds.
func (t *template) afterCreation(seconds int64) metav1.Time {
	return metav1.NewTime(time.Unix(t.number(func(d *draw) int64 { return d.created + seconds }), 0))
}

// lastUpdate adds a timestamp that differs between versions.
func (t *template) lastUpdate() metav1.Time {
	return metav1.NewTime(time.Unix(t.number(func(d *draw) int64 { return d.updated }), 0))
}

func (t *template) uid() types.UID {
	return types.UID(t.text(func(d *draw) []byte { return randomUID(d.stable) }))
}

// encode wraps the object in the API server's envelope, and locates the placeholders in the result.
func (t *template) encode(apiVersion, kind string, object interface{ Marshal() ([]byte, error) }) {
	envelope := runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: apiVersion, Kind: kind},
		Raw: must(object.Marshal())}
	t.encoded = append([]byte(protobufMagic), must(envelope.Marshal())...)
	for i := range t.fields {
		f := &t.fields[i]
		for from := 0; ; {
			found := bytes.Index(t.encoded[from:], f.placeholder)
			if found < 0 {
				break
			}
			f.offsets = append(f.offsets, from+found)
			from += found + len(f.placeholder)
		}
		if len(f.offsets) == 0 {
			panic(fmt.Sprintf("the %s lacks the placeholder %q", kind, f.placeholder))
		}
	}
}

// must panics on an error. The templates depend on no input, so an error is a bug in this package.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func randomHex(random *rand.Rand, digits int) []byte {
	raw := make([]byte, 0, digits/2+8)
	for 2*len(raw) < digits {
		raw = binary.LittleEndian.AppendUint64(raw, random.Uint64())
	}
	return hex.AppendEncode(nil, raw)[:digits]
}

// randomUID returns a version 4 UUID.
func randomUID(random *rand.Rand) []byte {
	uid := randomHex(random, 36)
	uid[8], uid[13], uid[18], uid[23] = '-', '-', '-', '-'
	uid[14], uid[19] = '4', "89ab"[random.IntN(4)]
	return uid
}

func randomName(random *rand.Rand, length int) []byte {
	name := make([]byte, length)
	for i := range name {
		name[i] = nameAlphabet[random.IntN(len(nameAlphabet))]
	}
	return name
}

func nodeName(node int) []byte { return fmt.Appendf(nil, "worker-%07d", node) }
