package guard

import (
	"cmp"
	"strings"
)

const (
	IDChars      = 26
	MaxBootChars = 10
)

// Name returns the name by which memberlist knows a process, "<id>.<boot>". Because every start of
// a node has its own name, restarts, copied disks and hosts with equal names cause no name
// conflicts in memberlist. A replayed leave message affects only a process that is gone.
func Name(id, boot string) string { return id + "." + boot }

// SplitName splits a name that Name returned into its id and boot. ok is false if name is invalid.
func SplitName(name string) (id, boot string, ok bool) {
	if len(name) <= IDChars || name[IDChars] != '.' {
		return "", "", false
	}
	id, boot = name[:IDChars], name[IDChars+1:]
	return id, boot, ValidID(id) && ValidBoot(boot)
}

func ValidName(name string) bool {
	_, _, ok := SplitName(name)
	return ok
}

func ValidID(s string) bool {
	return len(s) == IDChars && hasOnlyLettersAndDigits(s, '2', '7')
}

func ValidBoot(s string) bool {
	return len(s) > 0 && len(s) <= MaxBootChars && hasOnlyLettersAndDigits(s, '0', '9')
}

// hasOnlyLettersAndDigits reports whether s consists of lower-case letters and the digits of a range.
func hasOnlyLettersAndDigits(s string, firstDigit, lastDigit byte) bool {
	for _, c := range []byte(s) {
		isLetter := 'a' <= c && c <= 'z'
		isDigit := firstDigit <= c && c <= lastDigit
		if !isLetter && !isDigit {
			return false
		}
	}
	return true
}

// CompareBoots compares boots as base-36 numbers.
func CompareBoots(a, b string) int {
	na, nb := strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(na), len(nb)), strings.Compare(na, nb), strings.Compare(a, b))
}
