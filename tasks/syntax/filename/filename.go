// Package filename implements each operating system's rules for file names and paths. The system is
// passed as a GOOS value, because a path is often meant for another host.
package filename

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// IsAbs reports whether a path is absolute on a system.
func IsAbs(goos, path string) bool {
	if goos != "windows" {
		return strings.HasPrefix(path, "/")
	}

	path = strings.ReplaceAll(path, `\`, "/")
	isShare := len(path) > 2 && strings.HasPrefix(path, "//")
	isOnDrive := len(path) > 2 && isLetter(path[0]) && path[1:3] == ":/"
	return isShare || isOnDrive
}

// IsAbsSomewhere reports whether a path is absolute on any system.
func IsAbsSomewhere(path string) bool { return IsAbs("linux", path) || IsAbs("windows", path) }

func isLetter(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }

// IgnoresCase reports whether the usual file systems of goos are case-insensitive.
func IgnoresCase(goos string) bool { return goos == "windows" || goos == "darwin" }

// Allowed reports whether every element of a slash-separated path is a valid file name on goos.
func Allowed(goos, path string) bool {
	for element := range strings.SplitSeq(path, "/") {
		if Substitute(goos, element) != element {
			return false
		}
	}
	return true
}

// Substitute turns name, one element of a path, into a file name that is valid on goos. Each byte
// that is not allowed becomes %XX, as in a URL. Valid names, "." and ".." are returned unchanged.
func Substitute(goos, name string) string {
	isRestricted := goos == "windows" || goos == "darwin"
	if !isRestricted || name == "." || name == ".." {
		return name
	}

	var b strings.Builder
	for i := 0; i < len(name); {
		r, size := utf8.DecodeRuneInString(name[i:])
		isUTF8 := r != utf8.RuneError || size > 1

		if !isUTF8 || goos == "windows" && windowsForbids(name, i) {
			fmt.Fprintf(&b, "%%%02X", name[i])
		} else {
			b.WriteString(name[i : i+size])
		}
		i += size
	}
	return b.String()
}

// windowsForbids reports whether name[i] must be replaced for name to be a valid file name on
// Windows.
func windowsForbids(name string, i int) bool {
	c := name[i]
	switch {
	case c < ' ' || strings.IndexByte(`<>:"\|?*`, c) >= 0:
		return true
	case i == len(name)-1 && (c == '.' || c == ' '): // Windows drops it
		return true
	}
	return i == 0 && isDevice(name)
}

// isDevice reports whether a name stands for a device on Windows. Before Windows 11, it does so with any extension.
func isDevice(name string) bool {
	stem, _, _ := strings.Cut(strings.ToUpper(name), ".")
	stem = strings.TrimRight(stem, " ")
	if slices.Contains([]string{"AUX", "CON", "CONIN$", "CONOUT$", "NUL", "PRN"}, stem) {
		return true
	}

	isPort := strings.HasPrefix(stem, "COM") || strings.HasPrefix(stem, "LPT")
	return isPort && utf8.RuneCountInString(stem) == 4 && strings.ContainsAny(stem[3:], "123456789¹²³")
}
