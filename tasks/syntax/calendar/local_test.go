//go:build unix

package calendar

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	berlinRule = "CET-1CEST,M3.5.0,M10.5.0/3"
	ownRule    = "AAA-1BBB,M4.2.0,M9.2.0" // no named zone has it
)

// files maps paths to contents. A content that begins with "->" makes a link.
type files map[string]string

func zoneFile(rule string) string { return string(ruleFile(rule)) }

// hostWith returns a host with files. tz is "TZ=VALUE" or empty; ROOT in it stands for the root of the files.
func hostWith(t *testing.T, tz string, all files) host {
	t.Helper()
	root := t.TempDir()
	for name, content := range all {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}

		var err error
		if target, isLink := strings.CutPrefix(content, "->"); isLink {
			err = os.Symlink(target, path)
		} else {
			err = os.WriteFile(path, []byte(content), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	value, hasTZ := strings.CutPrefix(strings.Replace(tz, "ROOT", root, 1), "TZ=")
	return host{root: root, tz: value, hasTZ: hasTZ, zoneDir: root + "/zoneinfo", now: time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)}
}

func TestLocalZoneComesFromEachSource(t *testing.T) {
	berlin := zoneFile(berlinRule)
	for _, c := range []struct {
		name, tz      string
		files         files
		want, warning string
	}{
		{"link", "", files{"etc/localtime": "->../zoneinfo/Europe/Rome", "zoneinfo/Europe/Rome": berlin}, "Europe/Rome", ""},
		{"link without zone files", "", files{"etc/localtime": "->../zoneinfo/Asia/Tokyo"}, "Asia/Tokyo", ""},
		{"file mounted over the target", "", files{"etc/localtime": "->../zoneinfo/Etc/UTC", "zoneinfo/Etc/UTC": berlin}, "Europe/Berlin", ""},
		{"copy with its name", "", files{"etc/localtime": berlin, "etc/timezone": "Europe/Paris\n"}, "Europe/Paris", ""},
		{"copy with an old name", "", files{"etc/localtime": berlin, "etc/timezone": "Etc/UTC\n"}, "Europe/Berlin", ""},
		{"copy of a zone file", "", files{"etc/localtime": berlin, "zoneinfo/Europe/Oslo": berlin}, "Europe/Oslo", ""},
		{"copy without summer time", "", files{"etc/localtime": zoneFile("IST-5:30")}, "+05:30", ""},
		{"copy with its own rule", "", files{"etc/localtime": zoneFile(ownRule)}, ownRule, ""},
		{"name alone", "", files{"etc/timezone": "# zone\nAsia/Tokyo\n"}, "Asia/Tokyo", ""},
		{"no source", "", nil, "UTC", "/etc/localtime is missing"},
		{"damaged file", "", files{"etc/localtime": "x"}, "UTC", "not a readable zone file"},
		{"empty TZ", "TZ=", files{"etc/localtime": berlin}, "UTC", ""},
		{"TZ with a name", "TZ=Asia/Tokyo", files{"etc/localtime": berlin}, "Asia/Tokyo", ""},
		{"TZ with a variant", "TZ=posix/Asia/Tokyo", nil, "Asia/Tokyo", ""},
		{"TZ with a path", "TZ=ROOT/my/zone", files{"my/zone": berlin}, "Europe/Berlin", ""},
		{"TZ with a relative path", "TZ=localtime", files{"zoneinfo/localtime": berlin}, "Europe/Berlin", ""},
		{"TZ with a known rule", "TZ=" + berlinRule, nil, "Europe/Berlin", ""},
		{"TZ with its own rule", "TZ=" + ownRule, nil, ownRule, ""},
		{"TZ without dates", "TZ=CET-1CEST", nil, "CET-1CEST,M3.2.0,M11.1.0", ""},
		{"TZ counts westwards", "TZ=UTC+3", nil, "-03:00", ""},
		{"TZ with a quoted abbreviation", "TZ=<+0330>-3:30", nil, "+03:30", ""},
		{"TZ with an unknown name", "TZ=Europe/Berlim", nil, "UTC", `TZ is "Europe/Berlim"`},
		{"TZ with half a rule", "TZ=CET-1CEST,M3.5.0", nil, "UTC", "TZ is"},
		{"TZ with the word of Go", "TZ=Local", nil, "UTC", "TZ is"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := hostWith(t, c.tz, c.files)
			got, err := h.zone()
			if got != c.want {
				t.Errorf("zone = %q, want %q", got, c.want)
			}
			if (err != nil) != (c.warning != "") || err != nil && !strings.Contains(err.Error(), c.warning) {
				t.Errorf("warning = %v, want %q", err, c.warning)
			}
			if _, err := In(h.now, got); err != nil {
				t.Errorf("In(%q) = %v", got, err)
			}
		})
	}
}

func TestStoredOffsetOfThisHostGetsItsZone(t *testing.T) {
	copied := files{"etc/localtime": zoneFile(berlinRule)}
	for _, c := range []struct {
		name, tz     string
		files        files
		stored, want string
	}{
		{"offset of a copy", "", copied, "+02:00", "Europe/Berlin"},
		{"rule that was read as UTC", "TZ=" + berlinRule, nil, "+00:00", "Europe/Berlin"},
		{"offset of another season", "", copied, "+01:00", "+01:00"},
		{"name", "", copied, "Asia/Tokyo", "Asia/Tokyo"},
		{"host with a name", "TZ=Europe/Berlin", nil, "+00:00", "+00:00"},
	} {
		h := hostWith(t, c.tz, c.files)
		if got := h.restore(c.stored, h.now); got != c.want {
			t.Errorf("%s: restore(%q) = %q, want %q", c.name, c.stored, got, c.want)
		}
	}
}

func TestAmbiguousZoneError(t *testing.T) {
	if _, err := In(time.Now(), "UTC+3"); err == nil {
		t.Error("In(UTC+3) succeeds")
	}
}
