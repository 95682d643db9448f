package calendar

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	localtimeFile = "/etc/localtime"
	timezoneFile  = "/etc/timezone"
	zoneDir       = "/usr/share/zoneinfo"

	maxZoneFileBytes = 1 << 20
	// defaultSummerTime supplies the transition dates for a TZ rule that has daylight saving time
	// but gives no dates.
	defaultSummerTime = ",M3.2.0,M11.1.0"
)

// LocalZone returns the time zone of this host. It calls FindLocalZone and ignores the warning, so
// the result may be a substitute.
func LocalZone() string {
	zone, _ := FindLocalZone()
	return zone
}

// FindLocalZone returns the zone of this host, in a form that In reads on any host. It looks at TZ, /etc/localtime and
// /etc/timezone, in this order. If the zone cannot be known, it returns a substitute, and a warning for the user.
func FindLocalZone() (zone string, warning error) { return thisHost().zone() }

// RestoreZone returns the time zone of a schedule that was submitted on this host and stored
// without tasks.Start.ExactZone. If the host's zone had no name in TZ or in a symbolic link, only
// its UTC offset at submission was stored. RestoreZone replaces that offset with the host's zone,
// and returns any other stored zone unchanged.
func RestoreZone(stored string, submitted time.Time) string {
	return thisHost().restore(stored, submitted)
}

// host holds the settings from which the local time zone is determined.
type host struct {
	root    string // a prefix for system paths such as /etc/localtime
	tz      string // the value of TZ, without a leading colon
	hasTZ   bool
	zoneDir string
	now     time.Time
}

func thisHost() host {
	tz, hasTZ := os.LookupEnv("TZ")
	return host{
		tz:      strings.TrimPrefix(tz, ":"),
		hasTZ:   hasTZ,
		zoneDir: cmp.Or(os.Getenv("TZDIR"), zoneDir),
		now:     time.Now(),
	}
}

// zone implements FindLocalZone.
func (h host) zone() (string, error) {
	find := h.zoneOfSystem
	if h.hasTZ {
		find = h.zoneOfTZ
	}

	zone, err := find()
	if err != nil {
		return zone, fmt.Errorf("can't determine this host's time zone, so times are in %s: %w; hint: set TZ to a name such as Europe/Berlin", zone, err)
	}
	return zone, nil
}

// zoneOfTZ returns the zone that the TZ variable specifies. On error, it also returns a substitute
// zone.
func (h host) zoneOfTZ() (string, error) {
	if h.tz == "" {
		return "UTC", nil
	}
	if filepath.IsAbs(h.tz) {
		return h.zoneOfFile(h.tz)
	}

	path := filepath.Join(h.zoneDir, h.tz)
	if _, err := os.Stat(path); err == nil {
		return h.zoneOfFile(path)
	}
	if name := zoneName(h.tz); name != "" {
		return name, nil
	}

	zone := loadRule(h.tz)
	if zone == nil {
		return "UTC", fmt.Errorf("TZ is %.80q", h.tz)
	}
	return h.zoneOfRule(zone, h.tz)
}

// zoneOfSystem returns the zone that applies when TZ is not set. On error, it also returns a
// substitute zone.
func (h host) zoneOfSystem() (string, error) {
	if runtime.GOOS == "windows" {
		return h.zoneOfRule(time.Local, "")
	}

	path := h.root + localtimeFile
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return h.zoneOfFile(path)
	}

	// A container image without zone files can still specify a zone name.
	if name := cmp.Or(linkedName(path), h.configuredName()); name != "" {
		return name, nil
	}
	return "UTC", fmt.Errorf("%s is missing", localtimeFile)
}

// zoneOfFile identifies the zone in the zone file at path. On error, it also returns a substitute
// zone.
func (h host) zoneOfFile(path string) (string, error) {
	data := readSmallFile(path)
	zone, err := time.LoadLocationFromTZData(path, data)
	if err != nil {
		if name := zoneName(path); name != "" {
			return name, nil
		}
		return "UTC", fmt.Errorf("%.200q is not a readable zone file", path)
	}

	// Files with leap seconds never agree to the second with the zone of their name.
	if name := zoneName(path); name != "" && strings.Contains(path, "/right/") {
		return name, nil
	}

	// Accept a name only if it agrees with the file's contents, which is what date uses. A file can
	// be mounted over the target of a link, and /etc/timezone can be out of date.
	for _, name := range []string{zoneName(path), linkedName(path), h.configuredName()} {
		if h.isNameOf(zone, name) {
			return name, nil
		}
	}
	if name := h.nameOfCopy(zone, data); name != "" {
		return name, nil
	}

	lines := bytes.Split(bytes.TrimSuffix(data, []byte("\n")), []byte("\n"))
	return h.zoneOfRule(zone, string(lines[len(lines)-1])) // a zone file ends with its present rule
}

// zoneOfRule returns a text that In can parse for a zone that has no name. rule is the zone's POSIX
// rule, if it has one. On error, it returns the current offset instead, or UTC if In would reject
// that offset.
func (h host) zoneOfRule(zone *time.Location, rule string) (string, error) {
	if name := equivalentZone(zone, h.now); name != "" {
		return name, nil
	}

	if !strings.Contains(rule, ",") {
		rule += defaultSummerTime
	}
	if ruled := loadRule(rule); ruled != nil && agree(zone, ruled, h.now) {
		return rule, nil
	}

	offset := h.now.In(zone).Format(offsetLayout)
	if _, err := time.Parse(offsetLayout, offset); err != nil {
		return "UTC", fmt.Errorf("its offset %s is out of range", offset)
	}
	return offset, errors.New("its clock changes don't match any known zone")
}

// isNameOf reports whether other hosts would resolve name to a zone that agrees with zone.
func (h host) isNameOf(zone *time.Location, name string) bool {
	if name == "" {
		return false
	}

	// In a container, the file Etc/UTC contains whichever zone was mounted on /etc/localtime.
	if name == "Etc/UTC" {
		name = "UTC"
	}
	named, err := time.LoadLocation(name)
	return err == nil && agree(zone, named, h.now)
}

// nameOfCopy returns the name of the zone file of which data is a copy, or "".
func (h host) nameOfCopy(zone *time.Location, data []byte) string {
	for _, pattern := range []string{"[A-Z]*/*", "[A-Z]*/*/*"} {
		names, _ := fs.Glob(os.DirFS(h.zoneDir), pattern) // the patterns are valid
		for _, name := range names {
			path := filepath.Join(h.zoneDir, name)
			info, err := os.Lstat(path)
			if err != nil || info.Size() != int64(len(data)) {
				continue
			}

			isCopy := bytes.Equal(readSmallFile(path), data)
			if isCopy && h.isNameOf(zone, name) {
				return name
			}
		}
	}
	return ""
}

// configuredName returns the name in /etc/timezone, or "".
func (h host) configuredName() string {
	for line := range strings.Lines(string(readSmallFile(h.root + timezoneFile))) {
		text, _, _ := strings.Cut(line, "#")
		if text = strings.TrimSpace(text); text != "" {
			return zoneName(text)
		}
	}
	return ""
}

// restore implements RestoreZone.
func (h host) restore(stored string, submitted time.Time) string {
	if _, err := time.Parse(offsetLayout, stored); err != nil {
		return stored
	}

	path := h.root + localtimeFile
	name := linkedName(path)
	if h.hasTZ {
		path = h.tz
		name = zoneName(h.tz)
	}
	if name != "" {
		return stored // this host would have stored that name rather than an offset
	}

	// The stored offset came from time.Local, which is UTC unless it is loaded from a file.
	local, err := time.LoadLocationFromTZData(path, readSmallFile(path))
	if err != nil {
		local = time.UTC
	}
	if submitted.In(local).Format(offsetLayout) != stored {
		return stored
	}

	zone, err := h.zone()
	if err != nil {
		return stored
	}
	return zone
}

// linkedName returns the name of the zone to which a link points, or "".
func linkedName(path string) string {
	target, _ := os.Readlink(path) // after an error it is empty
	return zoneName(target)
}

// beforeName matches the text before the name of a zone in a path.
var beforeName = text.MustCompile(`^(.*zoneinfo[^/]*/)?(posix/|right/)?`)

// zoneName extracts a valid zone name, such as Europe/Berlin, from a name or the path of a zone
// file. It returns "" if there is none.
func zoneName(text string) string {
	name := beforeName.ReplaceAllString(text, "")
	if name == "Local" || name == "localtime" || name == "posixrules" { // these differ from host to host
		return ""
	}
	if _, err := time.LoadLocation(name); err != nil {
		return ""
	}
	return name
}

// readSmallFile returns the beginning of a regular file, or nil.
func readSmallFile(path string) []byte {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}

	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()

	data, _ := io.ReadAll(io.LimitReader(f, maxZoneFileBytes)) // an incomplete file does not parse
	return data
}
