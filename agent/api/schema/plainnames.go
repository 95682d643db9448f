package schema

import (
	"bytes"
	"slices"
)

// maxPlainNames bounds the names that hasPlainNames compares with each other.
const maxPlainNames = 64

// hasPlainNames reports whether all fields in valid JSON are in lower case, and unique in their objects. If it returns
// false, the walker decides, which takes longer than the decoding itself.
func hasPlainNames(body []byte) bool {
	names := make([][]byte, 0, maxPlainNames) // of the open objects
	starts := make([]int, 0, 8)               // of each open object in names
	var last []byte                           // the latest string

	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '"':
			last = stringAt(body[i+1:])
			i += len(last) + 1
		case '{':
			starts = append(starts, len(names))
		case '}':
			names = names[:starts[len(starts)-1]]
			starts = starts[:len(starts)-1]
		case ':':
			siblings := names[starts[len(starts)-1]:]
			isRepeated := slices.ContainsFunc(siblings, func(name []byte) bool { return bytes.Equal(name, last) })
			if isRepeated || !isFieldName(last) || len(names) == maxPlainNames {
				return false
			}
			names = append(names, last)
		}
	}
	return true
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
