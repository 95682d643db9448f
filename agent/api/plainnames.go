package api

import (
	"bytes"
	"slices"
)

// maxPlainNames limits how many field names hasPlainNames compares with each other.
const maxPlainNames = 64

// openObject is a JSON object whose closing brace hasPlainNames hasn't reached yet.
type openObject struct {
	firstName int  // where its names start in the list of all open objects' names
	isFree    bool // its names need not be lower case
}

// hasPlainNames is a fast check of the field names in body, which must be valid JSON. It returns
// true only if every name is unique in its object, and is lower case unless it is below one of the
// free fields. False isn't final: the caller then runs the walker, which takes longer than the
// decoding itself.
func hasPlainNames(body []byte, free []string) bool {
	names := make([][]byte, 0, maxPlainNames) // the names in all open objects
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

// admits reports whether name is certainly valid as the next field of o. It returns false for a
// name with an escape sequence, which could be a duplicate spelled differently.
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
