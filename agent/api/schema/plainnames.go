package schema

import (
	"bytes"
	"slices"
)

// maxPlainNames bounds the names that hasPlainNames compares with each other.
const maxPlainNames = 64

// openObject is an object whose end hasPlainNames has not reached.
type openObject struct {
	firstName int  // the position among the names of all open objects
	isFree    bool // see Unmarshal
}

// hasPlainNames reports whether all fields in valid JSON are unique in their objects, and in lower case unless they are
// free. If it returns false, the walker decides, which takes longer than the decoding itself.
func hasPlainNames(body []byte, free []string) bool {
	names := make([][]byte, 0, maxPlainNames) // of the open objects
	open := make([]openObject, 0, 8)
	var last []byte // the latest string

	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '"':
			last = stringAt(body[i+1:])
			i += len(last) + 1
		case '{':
			isFree := len(open) > 0 && (open[len(open)-1].isFree || slices.Contains(free, string(names[len(names)-1])))
			open = append(open, openObject{len(names), isFree})
		case '}':
			names = names[:open[len(open)-1].firstName]
			open = open[:len(open)-1]
		case ':':
			if !open[len(open)-1].admits(last, names) {
				return false
			}
			names = append(names, last)
		}
	}
	return true
}

// admits reports whether a further name is certainly valid. One with an escape may equal another.
func (o openObject) admits(name []byte, names [][]byte) bool {
	isRepeated := slices.ContainsFunc(names[o.firstName:], func(other []byte) bool { return bytes.Equal(other, name) })
	if isRepeated || len(names) == maxPlainNames {
		return false
	}

	if o.isFree {
		return !slices.Contains(name, '\\')
	}
	return isFieldName(name)
}

// stringAt returns the bytes up to the quote that ends a JSON string.
func stringAt(b []byte) []byte {
	end := 0
	for b[end] != '"' {
		if b[end] == '\\' {
			end++
		}
		end++
	}
	return b[:end]
}

func isFieldName(name []byte) bool {
	return len(name) > 0 && len(bytes.TrimLeft(name, "abcdefghijklmnopqrstuvwxyz0123456789_")) == 0
}
