package guest

import (
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

func TestOnlyBatteriesOfTheHostCount(t *testing.T) {
	for files, want := range map[string]bool{
		"": false,
		"BAT0/type=Battery BAT0/status=Discharging":                                            true,
		"BAT0/type=Battery BAT0/status=Discharging AC/type=Mains AC/online=0":                  true,
		"BAT0/type=Battery BAT0/status=Discharging BAT1/type=Battery BAT1/status=Unknown":      true,
		"BAT0/type=Battery BAT0/status=Discharging AC/type=Mains AC/online=0 usb/online=1":     false,
		"BAT0/type=Battery BAT0/status=Full AC/type=Mains AC/online=1":                         false,
		"mouse/type=Battery mouse/status=Discharging mouse/scope=Device":                       false,
		"BAT0/type=Battery BAT0/status=Discharging pen/type=USB pen/scope=Device pen/online=1": true,
	} {
		supplies := fstest.MapFS{}
		for file := range strings.FieldsSeq(files) {
			path, value, _ := strings.Cut(file, "=")
			supplies[path] = &fstest.MapFile{Data: []byte(value + "\n")}
		}

		if got := drawsFromBattery(supplies); got != want {
			t.Errorf("with %q: on battery = %t, want %t", files, got, want)
		}
	}
}

func TestWaitingForDisksIsNotBusy(t *testing.T) {
	got, err := parseStat("cpu  100 200 300 1000 400 50 50 7000 0 0\ncpu0 1\ncpu1 1\nintr 5\n")
	want := times{cpus: 2, all: 21 * time.Second, busy: 6 * time.Second}
	if err != nil || got != want {
		t.Errorf("parseStat = %+v, %v; want %+v", got, err, want)
	}
}
