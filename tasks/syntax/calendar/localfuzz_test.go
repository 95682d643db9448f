//go:build unix

package calendar

import (
	"strings"
	"testing"
	"time"
)

// FuzzZoneFiles checks that In reads the zone of any host. Without a warning, that zone has the offset of /etc/localtime.
func FuzzZoneFiles(f *testing.F) {
	f.Add(zoneFile(berlinRule), "# zone\nEurope/Paris\n")
	f.Add(zoneFile(ownRule), "Etc/UTC")
	f.Add(zoneFile("IST-5:30"), "")
	f.Add(zoneFile("AAA-99"), "") // In rejects this offset
	f.Add("", "posix/Asia/Tokyo # zone")
	f.Add("TZif", "Local")

	f.Fuzz(func(t *testing.T, localtime, timezone string) {
		if len(localtime) > maxZoneFileBytes {
			t.Skip("too long for a zone file")
		}
		if strings.HasPrefix(localtime, "->") || strings.HasPrefix(timezone, "->") {
			t.Skip("hostWith would make a link")
		}

		all := files{timezoneFile: timezone}
		if localtime != "" {
			all[localtimeFile] = localtime
		}
		h := hostWith(t, "", all)

		name, warning := h.zone()
		got, err := In(h.now, name)
		if name == "" || err != nil {
			t.Fatalf("zone() = %q, want a zone that any host reads: %v", name, err)
		}
		if warning != nil || localtime == "" {
			return
		}

		zone, err := time.LoadLocationFromTZData("", []byte(localtime))
		if err != nil {
			t.Fatalf("zone() = %q without a warning, but the file is invalid: %v", name, err)
		}
		if want := h.now.In(zone); offsetAt(got) != offsetAt(want) {
			t.Errorf("the time in %q is %v, want %v", name, got, want)
		}
	})
}
