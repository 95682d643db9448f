package guest

import (
	"io/fs"
	"os"
	"strings"
)

func onBattery() bool { return drawsFromBattery(os.DirFS("/sys/class/power_supply")) }

// drawsFromBattery reports whether a battery of the host discharges while no other supply is online. A USB port does
// not count: it is also online while it powers a device, or while a weak charger lets the battery drain.
func drawsFromBattery(supplies fs.FS) bool {
	entries, _ := fs.ReadDir(supplies, ".") // on an error, assume that there are no supplies
	discharges := false

	for _, supply := range entries {
		read := func(name string) string {
			b, _ := fs.ReadFile(supplies, supply.Name()+"/"+name) // a missing attribute reads as ""
			return strings.TrimSpace(string(b))
		}

		if scope := read("scope"); scope == "Device" { // such as a mouse
			continue
		}

		kind := read("type")
		if strings.HasPrefix(kind, "USB") {
			continue
		}

		if kind == "Battery" || kind == "UPS" {
			status := read("status")
			discharges = discharges || status == "Discharging"
			continue
		}

		if online := read("online"); online != "" && online != "0" {
			return false
		}
	}
	return discharges
}
