package gitdir

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Setting is one key and its value in a git configuration file. Section and Key are lowercase.
type Setting struct {
	Section    string
	Subsection string
	Key        string
	Value      string
}

// Name returns the name without the subsection, such as "remote.url".
func (s Setting) Name() string { return s.Section + "." + s.Key }

// Config lists the settings of a git configuration file, in order.
type Config []Setting

var (
	sectionHead = text.MustCompile(`^\[\s*([\w-]+)(?:\.([\w.-]+)|\s+"((?:[^"\\\n]|\\.)*)")?\s*\]`)
	keyName     = text.MustCompile(`^([A-Za-z][\w-]*)[ \t]*(=?)`)
	escaped     = text.MustCompile(`\\(.)`)
)

// ParseConfig parses a git configuration file or a .gitmodules file. It skips invalid lines, and
// doesn't follow includes.
func ParseConfig(contents string) (c Config) {
	rest := strings.ReplaceAll(strings.TrimPrefix(contents, "\ufeff"), "\r\n", "\n")

	var s Setting
	for rest != "" {
		rest = strings.TrimLeft(rest, " \t\n")
		line, later, _ := strings.Cut(rest, "\n")

		if head := sectionHead.FindStringSubmatch(line); head != nil {
			s.Section = strings.ToLower(head[1])
			s.Subsection = strings.ToLower(head[2]) + escaped.ReplaceAllString(head[3], "$1")
			rest = rest[len(head[0]):]
			continue
		}
		if strings.HasPrefix(line, "[") { // an invalid header, whose settings don't belong to the previous section
			s.Section = ""
		}

		key := keyName.FindStringSubmatch(line)
		if key == nil || s.Section == "" {
			rest = later
			continue
		}

		s.Key = strings.ToLower(key[1])
		s.Value, rest = cutValue(rest[len(key[0]):])
		if key[2] == "" {
			s.Value = "true"
		}
		c = append(c, s)
	}
	return c
}

// cutValue returns the value at the beginning of s, without its quotes and escapes.
func cutValue(s string) (value, rest string) {
	var read []byte
	kept := 0 // the length without final spaces
	isQuoted := false

	for ; s != "" && s[0] != '\n'; s = s[1:] {
		switch c := s[0]; {
		case !isQuoted && (c == '#' || c == ';'):
			return string(read[:kept]), s
		case !isQuoted && (c == ' ' || c == '\t'):
			if len(read) > 0 {
				read = append(read, c)
			}
			continue
		case c == '"':
			isQuoted = !isQuoted
		case c == '\\' && len(s) > 1:
			s = s[1:]
			read = appendEscaped(read, s[0])
		default:
			read = append(read, c)
		}
		kept = len(read)
	}
	return string(read[:kept]), s
}

func appendEscaped(b []byte, c byte) []byte {
	switch c {
	case '\n':
		return b
	case 'n':
		return append(b, '\n')
	case 't':
		return append(b, '\t')
	case 'b':
		return append(b, '\b')
	}
	return append(b, c)
}

// Get returns the last value of a setting without a subsection, or "".
func (c Config) Get(name string) string {
	for _, s := range slices.Backward(c) {
		if s.Subsection == "" && s.Name() == name {
			return s.Value
		}
	}
	return ""
}

// With returns c with a setting appended. name has no subsection, as in "core.bare".
func (c Config) With(name, value string) Config {
	section, key, _ := strings.Cut(name, ".")
	return append(slices.Clip(c), Setting{Section: section, Key: key, Value: value})
}

// String formats c as a git configuration file.
func (c Config) String() string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace

	var file strings.Builder
	previous := ""
	for _, s := range c {
		head := s.Section
		if s.Subsection != "" {
			head += ` "` + escape(s.Subsection) + `"`
		}
		if head != previous {
			fmt.Fprintf(&file, "[%s]\n", head)
			previous = head
		}

		value := escape(s.Value)
		if value != strings.TrimSpace(value) || strings.ContainsAny(value, "#;\t\r") {
			value = `"` + value + `"`
		}
		fmt.Fprintf(&file, "\t%s = %s\n", s.Key, value)
	}
	return file.String()
}
