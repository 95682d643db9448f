package membership

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	idChars      = 26
	maxBootChars = 10
	maxNameBytes = 64 // of Config.Name

)

// A name in gossip is "<id>.<boot>", so every start of a node has its own name. Restarts,
// copied disks and hosts with equal names therefore cause no name conflicts in memberlist.
// A replayed leave message affects only a process that is gone.

func gossipName(id, boot string) string { return id + "." + boot }

// splitGossipName returns the parts of a name in gossip. ok is false if name is invalid.
func splitGossipName(name string) (id, boot string, ok bool) {
	if len(name) <= idChars || name[idChars] != '.' {
		return "", "", false
	}
	id, boot = name[:idChars], name[idChars+1:]
	return id, boot, validID(id) && validBoot(boot)
}

func validGossipName(name string) bool {
	_, _, ok := splitGossipName(name)
	return ok
}

func validID(s string) bool {
	return len(s) == idChars && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz234567") == "" // Trim stops at any other character
}

func validBoot(s string) bool {
	return len(s) > 0 && len(s) <= maxBootChars && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789") == ""
}

// compareBoots compares boots as base-36 numbers.
func compareBoots(a, b string) int {
	na, nb := strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(na), len(nb)), strings.Compare(na, nb), strings.Compare(a, b))
}

// checkText returns an error if s is too long, is not UTF-8 or has unprintable characters.
func checkText(field, s string, maxBytes int) error {
	switch {
	case len(s) > maxBytes:
		return fmt.Errorf("%s is %d bytes; want at most %d", field, len(s), maxBytes)
	case !utf8.ValidString(s):
		return fmt.Errorf("%s is %q; want UTF-8", field, s)
	case strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("%s is %q; want printable characters only", field, s)
	}
	return nil
}
